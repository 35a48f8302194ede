/** Describes how to start a program that listens on a loopback port. */
export interface ProgramDefinition {
  readonly program: string;
  /** The Debian packages that provide the program. */
  readonly packages: readonly string[];
  /** The full paths of files that must also exist. A program such as `java` may be installed for another purpose. */
  readonly files?: readonly string[];
  /** Finds the server itself, if the program is only its runtime. */
  readonly findServer?: (env: NodeJS.ProcessEnv) => string | undefined;
  /** Folders to search after the PATH. A `*` stands for a version, and the highest version is used. */
  readonly folders?: readonly string[];
  /** Variables to add to the environment, for example to fake the clock. */
  readonly environment?: NodeJS.ProcessEnv | undefined;
  /** Whether the data folder must be on a disk. Otherwise specs keep it in RAM. */
  readonly needsDisk?: boolean;
  /** Whether the program refuses to run as root. If the tests run as root, it then runs as `nobody`. */
  readonly refusesRoot?: boolean;
  /** Matches the output that shows that the program is ready. */
  readonly ready: RegExp;
  /** Creates the files that the program needs in its folder, unless they already exist. */
  prepare?(context: PrepareContext): Promise<void>;
  /** Returns the arguments for an instance that listens on this loopback port and writes only to `folder`. */
  arguments(port: number, folder: string): string[];
  /** Called after each start, when the program is ready. */
  started?(folder: string, port: number): Promise<void>;
}

/**
 * Describes how to obtain a server: from the environment, a local program or Docker. All three give the same URL
 * format.
 */
export interface ServerDefinition extends ProgramDefinition {
  /** The environment variable that holds the URL of an existing server. */
  readonly variable: string;
  /**
   * The port inside the container. The service in docker-compose.yml is named after the server's key in
   * `SERVER_DEFINITIONS`.
   */
  readonly containerPort: number;
  url(port: number): string;
}

/** The context in which an instance is prepared before it starts. */
export interface PrepareContext {
  /** The full path of the program. */
  readonly program: string;
  readonly port: number;
  readonly folder: string;
  /** Writes a file into the folder, readable by the program's user. Returns its full path. */
  write(name: string, text: string): Promise<string>;
  /** Runs another program to completion, in the same folder and as the same user. */
  run(program: string, args: readonly string[], input?: string): Promise<void>;
}
