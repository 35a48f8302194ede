import { Agent, get } from 'node:http';

export const CONNECTIONS = 8;

let lastId = 0;

/**
 * Sends GET requests on several connections. The path of each is a new ID.
 *
 * @returns the number of requests
 */
type SendRequests = (shouldContinue: (sent: number) => boolean) => Promise<number>;

/** Runs `work` with a client that keeps its connections open. */
export async function withClient<T>(url: string, work: (sendRequests: SendRequests) => Promise<T>): Promise<T> {
  const agent = new Agent({ keepAlive: true });
  const sendRequests: SendRequests = async (shouldContinue) => {
    let sent = 0;
    const sendInTurn = async (): Promise<void> => {
      while (shouldContinue(sent)) {
        sent++;
        await sendRequest(`${url}/${String(++lastId)}`, agent);
      }
    };
    await Promise.all(Array.from({ length: CONNECTIONS }, sendInTurn));
    return sent;
  };
  return await work(sendRequests).finally(() => agent.destroy());
}

function sendRequest(url: string, agent: Agent): Promise<void> {
  return new Promise((resolve, reject) => {
    get(url, { agent }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`The route returned status ${String(response.statusCode)}.`));
      response.resume().once('close', resolve);
    }).on('error', reject);
  });
}
