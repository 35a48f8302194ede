import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { jest } from '@jest/globals';
import {
  BadRequestException,
  type CanActivate,
  type ExecutionContext,
  Inject,
  Logger,
  Module,
  RequestMethod,
  SetMetadata,
  VersioningType,
} from '@nestjs/common';
import { Reflector } from '@nestjs/core';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { map } from 'rxjs';
import request from 'supertest';
import { detached, LockBackendError, Locker, LockModule, type LockService, memory } from 'nestjs-locked';
import { LockDashboardModule, type LockDashboardOptions } from 'nestjs-locked/dashboard';
import type {
  ClaimsResponse,
  DashboardState,
  RevokeRequest,
} from '../../../../lib/nest/dashboard/dashboard.messages.js';
import { captureWarnings } from '../../../support/capture-warnings.js';
import { pollUntil } from '../../../support/timing/poll-until.js';
import { tracing } from '../tracing.js';
import { IS_NESTJS_10 } from '../../../support/nestjs-version.js';
import { ALLOW_ALL, closeDashboards, PLATFORMS, startDashboard } from './dashboard.fixture.js';

afterEach(async () => {
  jest.restoreAllMocks();
  await closeDashboards();
});

async function getState(url: string, query = ''): Promise<DashboardState> {
  return (await request(url).get(`/locks/api/state${query}`).expect(200)).body as DashboardState;
}

const getKeys = async (url: string, query = ''): Promise<string[]> =>
  (await getState(url, query)).locks.map(({ key }) => key).sort();

/** Acquires a key, and returns its lease and the body of the request that revokes it. */
async function hold(locks: LockService, key: string, namespace = 'shop') {
  const lease = await locks.acquire(key, { namespace });
  const { holders } = await locks.inspect(key, { namespace });
  const body: RevokeRequest = { backend: locks.name, key: `${namespace}:${key}`, id: holders[0]!.id, reason: 'hangs' };
  return { lease, body };
}

const postRevoke = (url: string, body: object) => request(url).post('/locks/api/revoke').send(body);

const PAUSE = { backend: 'default', key: 'shop:report', command: 'pause', reason: 'The bank is down' };

const searchClaims = (url: string, key: string) =>
  request(url).get('/locks/api/claims').set('X-Search', new URLSearchParams({ key }).toString());

const hasPassword = (context: ExecutionContext): boolean =>
  context.switchToHttp().getRequest<IncomingMessage>().headers.authorization === 'secret';

describe.each(PLATFORMS)('the dashboard on %s', (platform) => {
  it('serves the page with and without a trailing slash, and nothing else below its path', async () => {
    const { url } = await startDashboard({ platform });

    for (const path of ['/locks', '/locks/', '/locks?a=1'])
      await request(url)
        .get(path)
        .expect(200, /^<!doctype html>/)
        .expect('Content-Type', 'text/html; charset=utf-8');
    await request(url).get('/locks/other').expect(404);
  });

  it('allows only its own script and style, and forbids framing and caching', async () => {
    const { url } = await startDashboard({ platform });

    const { headers, text } = await request(url).get('/locks');

    const hashOf = (tag: string): string =>
      createHash('sha256')
        .update(new RegExp(`<${tag}>(.+)</${tag}>`, 's').exec(text)![1]!)
        .digest('base64');
    expect(headers['content-security-policy']!.split('; ')).toEqual(
      expect.arrayContaining([
        "default-src 'none'",
        `script-src 'sha256-${hashOf('script')}'`,
        `style-src 'sha256-${hashOf('style')}'`,
        "frame-ancestors 'none'",
      ]),
    );
    expect(headers).toMatchObject({ 'x-frame-options': 'DENY', 'cache-control': 'no-store' });
  });

  it.each(['own', 'global'])('refuses every route when its %s guard refuses', async (kind) => {
    const guard = { canActivate: hasPassword };
    const { url, locks } = await startDashboard({
      platform,
      dashboard: { allowRevoke: true, guards: [kind === 'own' ? guard : ALLOW_ALL] },
      prepare: (app) => kind === 'global' && app.useGlobalGuards(guard),
    });
    const { lease, body } = await hold(locks, 'a');

    for (const path of ['/locks', '/locks/', '/locks/api/state', '/locks/api/claims'])
      await request(url).get(path).expect(403);
    await postRevoke(url, body).expect(403);
    await postRevoke(url, PAUSE).expect(403);

    expect(lease.signal.aborted).toBe(false);
    await request(url).get('/locks/api/state').set('Authorization', 'secret').expect(200);
  });

  it.each([
    [{ type: VersioningType.URI, defaultVersion: '1' }, undefined, '/api/admin/locks'],
    [{ type: VersioningType.URI, defaultVersion: '1' }, '2', '/api/v2/admin/locks'],
    [{ type: VersioningType.HEADER, header: 'Version', defaultVersion: '1' }, undefined, '/api/admin/locks'],
  ] as const)('works under a global prefix with the versioning %j and version %s', async (options, version, path) => {
    const { url } = await startDashboard({
      platform,
      dashboard: { path: 'admin/locks', version },
      prepare: (app) => app.setGlobalPrefix('api').enableVersioning(options),
    });

    for (const suffix of ['', '/'])
      await request(url)
        .get(`${path}${suffix}`)
        .expect(200, /^<!doctype html>/);
    await request(url)
      .get(`${path}/api/state`)
      .expect(200, /"backend":"default"/);
  });

  const rest = IS_NESTJS_10 ? '(.*)' : '{*path}';
  it.each([
    [['locks'], 1],
    [[`locks/api/${rest}`], 1],
    [['locks', { path: `locks/${rest}`, method: RequestMethod.GET }], 1],
    [['locks', `locks/${rest}`], 0],
    [['health'], 0],
  ])('warns if excluding %j from the global prefix separates the page from its data', async (exclude, count) => {
    const warn = jest.spyOn(Logger.prototype, 'warn');
    const { url } = await startDashboard({ platform, prepare: (app) => app.setGlobalPrefix('api', { exclude }) });

    const page = (await request(url).get('/locks')).ok ? '/locks' : '/api/locks';
    const responses = [await request(url).get(`${page}/api/state`), await request(url).post(`${page}/api/revoke`)];

    expect(responses.some(({ status }) => status === 404)).toBe(count > 0);
    expect(warn.mock.calls.filter(([text]) => String(text).includes(`['locks', 'locks/${rest}']`))).toHaveLength(count);
  });

  it.each([
    [undefined, 1],
    [{ type: VersioningType.HEADER, header: 'Version' }, 1],
    [{ type: VersioningType.MEDIA_TYPE, key: 'v=' }, 1],
    [{ type: VersioningType.URI }, 0],
  ] as const)('warns if a browser cannot select its `version` with the versioning %j', async (options, count) => {
    const warn = jest.spyOn(Logger.prototype, 'warn');

    await startDashboard({
      platform,
      dashboard: { version: '1' },
      prepare: (app) => options && app.enableVersioning(options),
    });

    expect(warn.mock.calls.filter(([text]) => String(text).includes('`version`'))).toHaveLength(count);
  });

  it('hides the other keys of a call that are in another namespace', async () => {
    const { url, locks } = await startDashboard({ platform });

    const state = await locks.using(['a', 'b'], () => locks.using('secret', { namespace: 'hr' }, () => getState(url)));

    expect(state.locks.find(({ key }) => key === 'shop:a')?.holders[0]?.otherKeys).toEqual(['shop:b']);
    expect(JSON.stringify(state)).not.toContain('secret');
  });

  it('is not affected by a global interceptor that wraps responses, or a global pipe that rejects all input', async () => {
    const rejectAll = (): never => {
      throw new BadRequestException();
    };
    const { url, locks } = await startDashboard({
      platform,
      dashboard: { allowRevoke: true },
      prepare: (app) =>
        app
          .useGlobalInterceptors({ intercept: (_, next) => next.handle().pipe(map((data: unknown) => ({ data }))) })
          .useGlobalPipes({ transform: rejectAll }),
    });
    const { body } = await hold(locks, 'a');

    await request(url)
      .get('/locks')
      .expect(200, /^<!doctype html>/);
    expect(await getKeys(url, '?backend=default')).toEqual(['shop:a']);
    await postRevoke(url, body).expect(200, /^\{"outcome":"revoked"/);
  });

  it('refuses requests from other sites, even if the application allows them with CORS', async () => {
    const { url, locks } = await startDashboard({
      platform,
      dashboard: { allowRevoke: true },
      prepare: (app) => app.enableCors({ origin: true, credentials: true }),
    });
    const { lease, body } = await hold(locks, 'a');

    for (const headers of [
      { 'Sec-Fetch-Site': 'cross-site' },
      { 'Sec-Fetch-Site': 'same-site' },
      { Origin: 'http://127.0.0.1:1' },
      { Origin: 'http://other.example', 'X-Forwarded-Host': 'other.example' },
      { Origin: 'null' },
    ]) {
      await postRevoke(url, body)
        .set(headers)
        .expect(403, /other sites/);
      await postRevoke(url, PAUSE)
        .set(headers)
        .expect(403, /other sites/);
      await request(url)
        .get('/locks/api/state')
        .set(headers)
        .expect(403, /other sites/);
      await searchClaims(url, 'a')
        .set(headers)
        .expect(403, /other sites/);
    }
    await request(url).post('/locks/api/revoke').type('form').send(body).expect(415);
    await request(url).post('/locks/api/revoke').type('text/plain').send(JSON.stringify(body)).expect(415);
    expect(lease.signal.aborted).toBe(false);

    await postRevoke(url, body).set({ Origin: url }).expect(200);
    // A proxy has replaced the Host header.
    await postRevoke(url, body).set({ Origin: 'https://shop.example', 'Sec-Fetch-Site': 'same-origin' }).expect(200);
  });
});

it('serves the page in a testing module, whose platform is chosen late, if Fastify ignores trailing slashes', async () => {
  const imports = [LockModule.forRoot({ backend: memory() }), LockDashboardModule.forRoot({ guards: [ALLOW_ALL] })];
  const module = await Test.createTestingModule({ imports }).compile();
  const app = module.createNestApplication(new FastifyAdapter({ routerOptions: { ignoreTrailingSlash: true } }));
  try {
    await app.listen(0, '127.0.0.1');
    for (const path of ['/locks', '/locks/'])
      await request(await app.getUrl())
        .get(path)
        .expect(200);
  } finally {
    await app.close();
  }
});

describe('the options of the dashboard', () => {
  it.each([
    [undefined, /`guards` must list at least one guard/],
    [{}, /`guards` must list at least one guard/],
    [{ guards: [] }, /`guards` must list at least one guard/],
    [{ guards: [ALLOW_ALL, undefined] }, /`guards` has an invalid entry at index 1/],
    [{ guards: [Date] }, /`guards` has an invalid entry at index 0/],
    [{ guards: [ALLOW_ALL], path: '/' }, /`path` must be a non-empty path/],
    [{ guards: [ALLOW_ALL], decorators: ['admin'] }, /`decorators` must be/],
    [{ guards: [ALLOW_ALL], revoke: true }, /`revoke` is unknown/],
  ])('refuse to define the module with %j', (options, message) => {
    expect(() => LockDashboardModule.forRoot(options as unknown as LockDashboardOptions)).toThrow(message);
  });

  it('require a guard in forRootAsync too', () => {
    expect(() => LockDashboardModule.forRootAsync({ guards: [], useFactory: () => ({}) })).toThrow(/`guards`/);
  });

  it.each([
    [{ allowRevoke: 'off' }, /`allowRevoke` must be true or false/],
    [{ allNamespaces: 1 }, /`allNamespaces` must be true or false/],
    [{ limit: 0 }, /`limit` must be a whole number/],
  ])('refuse to start with %j', async (dashboard, message) => {
    await expect(startDashboard({ dashboard: dashboard as object })).rejects.toThrow(message);
  });

  it('say that LockModule is missing', async () => {
    const imports = [LockDashboardModule.forRoot({ guards: [ALLOW_ALL] })];
    await expect(startDashboard({ imports })).rejects.toThrow(/needs LockModule/);
  });

  it('give imports to the guards and the factory, and decorators to the controller', async () => {
    @Module({ providers: [{ provide: 'ROLE', useValue: 'operator' }], exports: ['ROLE'] })
    class AuthModule {}

    class RoleGuard implements CanActivate {
      @Inject('ROLE') private readonly role!: string;
      @Inject(Reflector) private readonly reflector!: Reflector;

      canActivate(context: ExecutionContext): boolean {
        return this.reflector.get('role', context.getClass()) === this.role;
      }
    }
    const createDashboard = (path: string, role: string) =>
      LockDashboardModule.forRootAsync({
        path,
        guards: [RoleGuard],
        imports: [AuthModule],
        decorators: [SetMetadata('role', role)],
        inject: ['ROLE'],
        useFactory: async (current: string) => ({ allowRevoke: current === role }),
      });
    const locks = LockModule.forRoot({ backend: memory(), isGlobal: false });
    const { url } = await startDashboard({
      imports: [locks, createDashboard('locks', 'operator'), createDashboard('other', 'owner')],
    });

    expect(await getState(url)).toMatchObject({ allowRevoke: true });
    await request(url).get('/other').expect(403);
  });
});

describe('the state of the dashboard', () => {
  it('covers every named backend', async () => {
    const backends = { default: memory(), 'ledger & co?': { backend: memory(), namespace: 'books' } };
    const { url, locks } = await startDashboard({ locks: { backends, namespace: 'shop' } });
    await hold(locks, 'a');
    await hold(locks.on('ledger & co?'), 'b', 'books');

    expect(await getState(url)).toMatchObject({ backends: Object.keys(backends), locks: [{ key: 'shop:a' }] });
    expect(await getKeys(url, `?backend=${encodeURIComponent('ledger & co?')}`)).toEqual(['books:b']);
    await request(url)
      .get('/locks/api/state?backend=other')
      .expect(404, /Use one of: default, ledger/);
  });

  it.each([
    [false, ['shop:a']],
    [true, ['shop:a', 'shopping:b']],
  ])('has, with allNamespaces %s, the locks and jobs %j', async (allNamespaces, keys) => {
    const backend = memory();
    const { url, locks } = await startDashboard({
      // As a secret gives it.
      locks: { backend, namespace: 'shop\n' },
      dashboard: { allNamespaces },
    });
    await hold(locks, 'a');
    await hold(locks, 'b', 'shopping');
    const other = new Locker(backend);
    const schedule = { lastDue: () => undefined, nextDue: () => undefined };
    other.job('a', schedule, { namespace: 'shop' });
    other.job('b', schedule, { namespace: 'shopping' });
    await pollUntil('the jobs are listed', async () => (await locks.jobs({ namespace: null })).length === 2);

    const state = await getState(url);

    expect(state.locks.map(({ key }) => key).sort()).toEqual(keys);
    expect(state.jobs.map(({ key }) => key)).toEqual(keys);
    await other.close();
  });

  it('hides the part of a blocking chain that is in another namespace', async () => {
    const { url, locks } = await startDashboard();
    const secret = await locks.acquire('secret', { namespace: 'payroll', label: 'secret work' });
    const blocked = detached(() => locks.using('a', () => locks.using('secret', { namespace: 'payroll' }, () => 1)));
    await pollUntil('the chain exists', async () => (await locks.list()).chains.length > 0);

    const state = await getState(url);

    expect(state.chains).toEqual([{ isCycle: false, links: [expect.objectContaining({ key: 'shop:a' }), {}] }]);
    expect(JSON.stringify(state)).not.toMatch(/secret|payroll/);
    await secret.release();
    await blocked;
  });

  it('says when `limit` hides keys', async () => {
    const { url, locks } = await startDashboard({ dashboard: { limit: 1 } });
    await hold(locks, 'a');
    await hold(locks, 'b');

    const gaps = [{ code: 'limit', message: expect.stringContaining("dashboard's `limit` of 1") }];
    expect(await getState(url)).toMatchObject({ locks: [{}], unlistedKeys: 1, gaps });
  });

  it('still has the local locks when the backend fails, and says what is missing', async () => {
    const backend = memory();
    const { url, locks } = await startDashboard({ locks: { backend, namespace: 'shop' } });
    await hold(locks, 'a');
    jest.spyOn(backend.marks!, 'read').mockRejectedValue(new LockBackendError('No table.', { outcome: 'not-applied' }));

    expect(await getState(url)).toMatchObject({
      locks: [{ key: 'shop:a' }],
      gaps: [{ code: 'noHeartbeats' }],
      jobsError: expect.stringContaining('No table.'),
    });
  });

  it('is read once for many tabs, and again when it is a second old', async () => {
    const list = jest.spyOn(Locker.prototype, 'list');
    const jobs = jest.spyOn(Locker.prototype, 'jobs');
    const { url } = await startDashboard();
    const now = jest.spyOn(performance, 'now').mockReturnValue(performance.now());

    await Promise.all(Array.from({ length: 20 }, () => getState(url)));
    await getState(url);
    expect([list.mock.calls.length, jobs.mock.calls.length]).toEqual([1, 1]);

    now.mockReturnValue(performance.now() + 1_001);
    await getState(url);
    expect([list.mock.calls.length, jobs.mock.calls.length]).toEqual([2, 2]);
  });

  it('is served when a tracing package wraps the providers', async () => {
    const { url, locks } = await startDashboard({ application: { instrument: tracing } });
    await hold(locks, 'a');

    expect(await getKeys(url)).toEqual(['shop:a']);
  });
});

describe('revoking through the dashboard', () => {
  it('is refused by default', async () => {
    const { url, locks } = await startDashboard();
    const { lease, body } = await hold(locks, 'a');

    await postRevoke(url, body).expect(403, /read-only/);

    expect(lease.signal.aborted).toBe(false);
    expect(await getState(url)).toMatchObject({ allowRevoke: false });
  });

  it('ends the grant, logs the request, and shows the effect in the next state', async () => {
    const warn = jest.spyOn(Logger.prototype, 'warn');
    const { url, locks } = await startDashboard({ dashboard: { allowRevoke: true } });
    const { lease, body } = await hold(locks, 'a');
    await getState(url);

    await postRevoke(url, { ...body, reason: 'first\nsecond' }).expect(200, /"outcome":"revoked"/);

    expect(lease.signal.reason).toMatchObject({ reason: 'forced' });
    expect(warn).toHaveBeenCalledWith(expect.stringMatching(/dashboard.*"shop:a".*"first\\nsecond". Outcome: revoked/));
    expect((await getState(url)).locks[0]?.holders[0]?.revocation).toMatchObject({ isConfirmed: true });
  });

  it.each([
    [false, 403],
    [true, 200],
  ])('in another namespace responds, with allNamespaces %s, with %i', async (allNamespaces, status) => {
    const { url, locks } = await startDashboard({ dashboard: { allowRevoke: true, allNamespaces } });
    const { lease, body } = await hold(locks, 'a', 'shopping');

    await postRevoke(url, body).expect(status);

    expect(lease.signal.aborted).toBe(allNamespaces);
  });

  it.each([
    [{ id: undefined }, 400, /must be JSON with the texts/],
    [{ key: ['shop:a'] }, 400, /must be JSON with the texts/],
    [{ key: 'shop:' }, 400, /must not be empty/],
    [{ id: 'other' }, 400, /`id` must be/],
    [{ reason: ' ' }, 400, /`reason` must be/],
    [{ backend: 'other' }, 404, /no backend with that name/],
  ])('rejects a body with %j', async (change, status, message) => {
    const { url, locks } = await startDashboard({ dashboard: { allowRevoke: true } });
    const { lease, body } = await hold(locks, 'a');

    await postRevoke(url, { ...body, ...change }).expect(status, message);

    expect(lease.signal.aborted).toBe(false);
  });
});

describe('a claim in the dashboard', () => {
  const warnings = captureWarnings();

  /** Takes a claim, and returns it and the body of the request that revokes it. */
  async function take(locks: LockService, key: string, namespace = 'shop') {
    await locks.claim(key, { owner: 'ann "\u202E', ttl: '365d', namespace });
    const claim = (await locks.getClaim(key, { namespace }))!;
    const body = { backend: 'default', key: `${namespace}:${key}`, claimToken: String(claim.token), reason: 'left' };
    return { claim, body };
  }

  const findKeys = async (url: string, text: string): Promise<string[]> =>
    ((await searchClaims(url, text).expect(200)).body as ClaimsResponse).claims.map(({ key }) => key);

  it.each(PLATFORMS)('is found on %s by its exact key, with or without the namespace', async (platform) => {
    const { url, locks } = await startDashboard({ platform });
    const key = 'doc: é&+%💩';
    const { claim } = await take(locks, key);

    const { body } = await searchClaims(url, key).expect(200);

    const { owner, token, expiresAt } = claim.toJSON();
    const expiry = { expiresAt: expiresAt.toISOString(), expiresInMs: expect.any(Number) };
    expect(body).toEqual({ claims: [{ key: `shop:${key}`, owner, token, ...expiry }] });
    expect(await findKeys(url, `shop:${key}`)).toEqual([`shop:${key}`]);
    for (const text of ['doc', '', 'shop:', 'a\nb', 'k'.repeat(600)]) expect(await findKeys(url, text)).toEqual([]);
  });

  it('can be searched for without a warning when the application locks that key', async () => {
    const { url, locks } = await startDashboard();
    await findKeys(url, 'a');
    await locks.using('a', () => setImmediate());
    expect(warnings).toEqual([]);
  });

  it.each([false, true])('in another namespace is found and revoked if allNamespaces is %s', async (allNamespaces) => {
    const { url, locks } = await startDashboard({ dashboard: { allowRevoke: true, allNamespaces } });
    const { claim, body } = await take(locks, 'a', 'shopping');

    expect(await findKeys(url, 'shopping:a')).toEqual(allNamespaces ? ['shopping:a'] : []);
    await postRevoke(url, body).expect(allNamespaces ? 200 : 403);

    expect(await locks.getClaim('a', { namespace: 'shopping' })).toEqual(allNamespaces ? undefined : claim);
  });

  it('is revoked only if it has the token that the user saw, and the log names its owner', async () => {
    const warn = jest.spyOn(Logger.prototype, 'warn');
    const { url, locks } = await startDashboard({ dashboard: { allowRevoke: true } });
    const former = await take(locks, 'a');
    await locks.releaseClaim('a', former.claim.owner);
    const { claim, body } = await take(locks, 'a');

    await postRevoke(url, former.body).expect(200, { outcome: 'notHeld' });
    expect(await locks.getClaim('a')).toEqual(claim);
    await postRevoke(url, body).expect(200, { outcome: 'revoked' });

    expect(await locks.getClaim('a')).toBeUndefined();
    expect(warn).toHaveBeenLastCalledWith(expect.stringMatching(/of "ann \\"\\u202e" on "shop:a".*"left".*revoked/));
  });

  it.each([
    [false, {}, 403],
    [true, { claimToken: '1\nforged' }, 400],
    [true, { claimToken: null }, 400],
    [true, { key: 'shop:\n' }, 400],
    [true, { reason: ' ' }, 400],
  ])('is not revoked with allowRevoke %s and %j', async (allowRevoke, change, status) => {
    const { url, locks } = await startDashboard({ dashboard: { allowRevoke } });
    const { claim, body } = await take(locks, 'a');

    await postRevoke(url, { ...body, ...change }).expect(status);

    expect(await locks.getClaim('a')).toEqual(claim);
  });
});

it('page.generated.ts matches the sources of the page', async () => {
  const check = promisify(execFile)(process.execPath, ['scripts/dashboard-page.ts', '--check']);
  await expect(check).resolves.toMatchObject({ stderr: '' });
});
