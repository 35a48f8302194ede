import { Agent, get } from 'node:http';

export const CONNECTIONS = 8;

let lastId = 0;

/**
 * Sends GET requests on several connections. The path of each is a new ID.
 *
 * @returns the number of requests
 */
export async function sendRequests(url: string, shouldContinue: (sent: number) => boolean): Promise<number> {
  const agent = new Agent({ keepAlive: true });
  let sent = 0;
  const sendInTurn = async (): Promise<void> => {
    while (shouldContinue(sent)) {
      sent++;
      await sendRequest(`${url}/${String(++lastId)}`, agent);
    }
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, sendInTurn)).finally(() => agent.destroy());
  return sent;
}

function sendRequest(url: string, agent: Agent): Promise<void> {
  return new Promise((resolve, reject) => {
    get(url, { agent }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`The route returned status ${String(response.statusCode)}.`));
      response.resume().once('close', resolve);
    }).on('error', reject);
  });
}
