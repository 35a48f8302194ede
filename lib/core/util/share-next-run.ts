/**
 * Returns a function that lets concurrent callers share the runs of `read`. A caller that arrives during a run gets the
 * result of the next one, so a result is never older than its call.
 */
export function shareNextRun<Result>(read: () => Promise<Result>): () => Promise<Result> {
  let current: Promise<Result> | undefined;
  let next: Promise<Result> | undefined;

  const start = (): Promise<Result> => {
    next = undefined;
    current = read().finally(() => void (current = undefined));
    return current;
  };

  return () => next ?? (current ? (next = current.then(start, start)) : start());
}
