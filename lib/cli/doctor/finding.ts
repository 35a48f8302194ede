/** The result of one check of `doctor`. */
export interface Finding {
  readonly name: string;
  /** `unknown` means that the check could not read what it needs. */
  readonly status: 'ok' | 'warning' | 'failed' | 'unknown';
  readonly detail: string;
  /** `undefined` if there is nothing to fix, or if `detail` already says how. */
  readonly fix: string | undefined;
}

export function createFinding(name: string, status: Finding['status'], detail: string, fix?: string): Finding {
  return { name, status, detail, fix };
}
