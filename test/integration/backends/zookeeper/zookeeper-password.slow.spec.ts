import { ZookeeperFixture } from '../../../support/fixtures/zookeeper.fixture.js';

let fixture: ZookeeperFixture;

beforeAll(async () => {
  fixture = await ZookeeperFixture.start(10_000);
}, 120_000);

afterAll(() => fixture.stop());

it('advises a process with a new password to change the ACLs, and not the root', async () => {
  const connect = (password: string) => fixture.locker(`zookeeper://shop:${password}@${fixture.server.address}`);
  await connect('old').acquire('order');
  await expect(connect('new').tryAcquire('order')).rejects.toMatchObject({
    code: 'LOCK_BACKEND',
    message: expect.stringMatching(/add the new ones to their ACLs\. Keep `root`/),
  });
});
