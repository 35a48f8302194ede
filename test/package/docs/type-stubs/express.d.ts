export interface Response {
  status(code: number): this;
  set(headers: object): this;
  json(body: unknown): this;
}
