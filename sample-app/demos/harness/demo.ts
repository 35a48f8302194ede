/** One of the demonstrations of `npm start`, with its command line read. */
export interface Show {
  /** URLs of the stores; a throw-away file where there is none. */
  readonly lock?: string | undefined;
  readonly database?: string | undefined;
  run(): Promise<Outcome>;
}

export interface Outcome {
  /** For stdout. */
  readonly text: string;
  /** Whether what is promised was kept. */
  readonly isKept: boolean;
}
