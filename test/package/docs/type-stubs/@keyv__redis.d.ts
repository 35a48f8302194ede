export default class KeyvRedis {
  readonly namespace?: string;
  constructor(url: string);
}
