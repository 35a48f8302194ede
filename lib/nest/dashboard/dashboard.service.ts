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
  JobCommandRequest,
  JobCommandResponse,
  RevokeClaimRequest,
  RevokeRequest,
  RevokeResponse,
} from './dashboard.messages.js';
import type { ParsedSettings } from './dashboard.options.js';

type ChangeRequest = RevokeRequest | RevokeClaimRequest | JobCommandRequest;

const JOB_ACTIONS = {
  pause: 'pause the job',
  resume: 'resume the job',
  resumeAndSkip: 'skip the missed ticks and resume the job',
};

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

  async change(body: unknown): Promise<RevokeResponse | JobCommandResponse> {
    if (!this.settings.allowRevoke) {
      throw new ForbiddenException('This dashboard is read-only. Set `allowRevoke` to enable revoking and pausing.');
    }

    if (!isChangeRequest(body)) {
      throw new BadRequestException(
        'The body must be JSON with the texts `backend`, `key`, `reason`, and `id`, `claimToken` or `command`. Resuming also needs the `pause` to end. Reload the page, and check that the application parses JSON bodies on this route.',
      );
    }

    try {
      if ('command' in body) return await this.commandJob(body);
      return await ('claimToken' in body ? this.revokeClaim(body) : this.revokeLease(body));
    } catch (error) {
      // The invalid key, ID, token or reason, or the unknown job, came from the request.
      if (error instanceof LockOptionsError || error instanceof LockKeyError || error instanceof LockUsageError) {
        throw new BadRequestException(error.message, { cause: error });
      }

      throw error;
    }
  }

  private async revokeLease(request: RevokeRequest): Promise<RevokeResponse> {
    const { outcome, freeInMs, hasNewerReaders } = await this.getView(request.backend).revoke(request);
    const explained = hasNewerReaders ? `${outcome}, because newer readers share the grant` : outcome;
    this.audit(request, `revoke the grant ${request.id} of the lock`, explained);
    return { outcome, freeInMs, hasNewerReaders };
  }

  private async revokeClaim(request: RevokeClaimRequest): Promise<RevokeResponse> {
    const owner = await this.getView(request.backend).revokeClaim(request);
    const outcome = owner === undefined ? 'notHeld' : 'revoked';
    const ofOwner = owner === undefined ? '' : ` of ${quote(owner)}`;
    this.audit(request, `revoke the claim ${request.claimToken}${ofOwner} on`, outcome);
    return { outcome, freeInMs: undefined };
  }

  private async commandJob(request: JobCommandRequest): Promise<JobCommandResponse> {
    const response = await this.getView(request.backend).commandJob(request);
    this.audit(request, JOB_ACTIONS[request.command], response.outcome);
    return response;
  }

  private audit({ key, backend, reason }: ChangeRequest, action: string, outcome: string): void {
    this.logger.warn(
      `A dashboard user asked to ${action} ${quote(key)} in the backend ${quote(backend)}, with the reason ${quote(reason)}. Outcome: ${outcome}.`,
    );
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

function isChangeRequest(body: unknown): body is ChangeRequest {
  if (!isObject(body) || !['backend', 'key', 'reason'].every((name) => typeof body[name] === 'string')) return false;
  if ('command' in body) return body['command'] === 'pause' || isResumeRequest(body);
  return typeof body['claimToken' in body ? 'claimToken' : 'id'] === 'string';
}

function isResumeRequest({ command, pause }: Readonly<Record<string, unknown>>): boolean {
  if (command !== 'resume' && command !== 'resumeAndSkip') return false;
  return isObject(pause) && typeof pause['since'] === 'string' && typeof pause['reason'] === 'string';
}
