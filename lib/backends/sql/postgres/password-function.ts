/** pg calls a password function as a method of the client that is connecting. */
type PasswordFunction = (this: ConnectingClient | undefined, ...args: unknown[]) => unknown;

interface ConnectingClient {
  readonly connection?: { readonly stream?: { destroy(): void } };
}

/** Its message omits that of the cause, which may quote a secret. */
class PasswordFunctionError extends Error {
  override readonly name = 'PasswordFunctionError';
}

/**
 * Wraps the `password` of connection options if it is a function, so that its failures can be distinguished from wrong
 * credentials. Such a function usually asks a remote service, which can be down for a moment.
 */
export function wrapPasswordFunction<Options extends object>(options: Options): Options {
  const { password } = options as { readonly password?: unknown };
  if (typeof password !== 'function') return options;

  const getPassword: PasswordFunction = async function (...args) {
    try {
      return await (password as PasswordFunction).apply(this, args);
    } catch (cause) {
      // pg leaves the socket open, so each retry would occupy another connection of the server.
      this?.connection?.stream?.destroy();
      throw new PasswordFunctionError('The password function threw an error.', { cause });
    }
  };

  return { ...options, password: getPassword };
}
