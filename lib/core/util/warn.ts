type Topic =
  | 'CACHE'
  | 'COPIES'
  | 'FENCING'
  | 'JOB'
  | 'KEY'
  | 'LEADER'
  | 'LOGGER'
  | 'METRICS'
  | 'MONGODB'
  | 'REDIS'
  | 'REENTRANCY'
  | 'SQL'
  | 'STORE'
  | 'URL'
  | 'ZOOKEEPER';

/** Emits a process warning of type `LockWarning`. Applications filter on its code, `NESTJS_LOCKED_<topic>`. */
export function warn(topic: Topic, message: string, detail?: string): void {
  const code = `NESTJS_LOCKED_${topic}`;
  process.emitWarning(message, { type: 'LockWarning', code, ...(detail !== undefined && { detail }) });
}

/** Bounds the memory and the output of {@link warnOnce}, because a subject may come from a user's input. */
const MAX_SUBJECTS = 100;
const warnedSubjects = new Map<Topic, Set<string>>();

/** Like {@link warn}, but only once per process for each subject. */
export function warnOnce(topic: Topic, message: string, subject = message): void {
  const subjects = warnedSubjects.get(topic) ?? new Set();
  if (subjects.has(subject) || subjects.size >= MAX_SUBJECTS) return;
  warnedSubjects.set(topic, subjects.add(subject));
  warn(topic, message);
}
