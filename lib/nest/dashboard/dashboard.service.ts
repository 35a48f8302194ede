import { BadRequestException, ForbiddenException, Logger, NotFoundException, type OnModuleInit } from '@nestjs/common';
import type { ModuleRef } from '@nestjs/core';
import { LockKeyError, LockOptionsError, LockUsageError } from '../../core/contract/errors.js';
import { quote } from '../../core/util/record-text.js';
import { isObject } from '../../core/util/is-object.js';
import { DEFAULT_BACKEND } from '../metadata/default-backend.js';
import type { Lockers } from '../service/lock.service.js';
import { LOCKERS } from '../service/open-lockers.js';
import { BackendView } from './backend.view.js';
import type {
  ClaimsResponse,
  DashboardState,
  RevokeClaimRequest,
  RevokeRequest,
  RevokeResponse,
} from './dashboard.messages.js';
import type { ParsedSettings } from './dashboard.options.js';

/** Answers the requests of the page. It has no `#private` fields, because tracing packages wrap providers in a Proxy. */
export class DashboardService implements OnModuleInit {
  private readonly logger = new Logger('nestjs-locked');
  private readonly views = new Map<string, BackendView>();

  constructor(
    private readonly moduleRef: ModuleRef,
    private readonly settings: ParsedSettings,
  ) {}

  onModuleInit(): void {
    for (const [name, locker] of this.findLockers()) this.views.set(name, new BackendView(locker, this.settings));
  }

  async getState(backend = DEFAULT_BACKEND): Promise<DashboardState> {
    const state = await this.getView(backend).read();
    return { ...state, backend, backends: [...this.views.keys()], allowRevoke: this.settings.allowRevoke };
  }

  async findClaims(query: URLSearchParams): Promise<ClaimsResponse> {
    return { claims: await this.getView(query.get('backend') ?? DEFAULT_BACKEND).findClaims(query.get('key') ?? '') };
  }

  async revoke(body: unknown): Promise<RevokeResponse> {
    if (!this.settings.allowRevoke) {
      throw new ForbiddenException('This dashboard is read-only. Set `allowRevoke` to enable revoking.');
    }

    if (!isRevokeRequest(body)) {
      throw new BadRequestException(
        'The body must be JSON with the texts `backend`, `key`, `reason`, and `id` or `claimToken`. Check that the application parses JSON bodies on this route.',
      );
    }

    const view = this.getView(body.backend);
    const log = (subject: string, outcome: string): void =>
      this.logger.warn(
        `A dashboard user asked to revoke ${subject} ${quote(body.key)} in the backend ${quote(body.backend)}, with the reason ${quote(body.reason)}. Outcome: ${outcome}.`,
      );

    try {
      if ('claimToken' in body) {
        const owner = await view.revokeClaim(body);
        const outcome = owner === undefined ? 'notHeld' : 'revoked';
        log(`the claim ${body.claimToken}${owner === undefined ? '' : ` of ${quote(owner)}`} on`, outcome);
        return { outcome, freeInMs: undefined };
      }

      const { outcome, freeInMs } = await view.revoke(body);
      log(`the grant ${body.id} of the lock`, outcome);
      return { outcome, freeInMs };
    } catch (error) {
      // The invalid key, ID, token or reason came from the request.
      if (error instanceof LockOptionsError || error instanceof LockKeyError) {
        throw new BadRequestException(error.message, { cause: error });
      }

      throw error;
    }
  }

  private getView(backend: string): BackendView {
    const view = this.views.get(backend);
    if (view) return view;
    throw new NotFoundException(
      `LockModule has no backend with that name. Use one of: ${[...this.views.keys()].join(', ')}.`,
    );
  }

  /** Searches the whole application, so that LockModule does not have to be global. */
  private findLockers(): Lockers {
    try {
      return this.moduleRef.get<Lockers>(LOCKERS, { strict: false });
    } catch (cause) {
      const message = 'LockDashboardModule needs LockModule. Import LockModule.forRoot() in the root module.';
      throw new LockUsageError(message, { cause });
    }
  }
}

function isRevokeRequest(body: unknown): body is RevokeRequest | RevokeClaimRequest {
  if (!isObject(body)) return false;
  const names = ['backend', 'key', 'reason', 'claimToken' in body ? 'claimToken' : 'id'];
  return names.every((name) => typeof body[name] === 'string');
}
