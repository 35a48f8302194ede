/*
 * The handlers use only `@Req()` and `@Res()`. Guards therefore apply as usual, but the application's pipes cannot
 * reject a request, and its interceptors cannot change a response that the page has to understand.
 */

import type { IncomingHttpHeaders } from 'node:http';
import {
  Controller,
  Get,
  HttpException,
  Inject,
  NotFoundException,
  Post,
  Req,
  Res,
  type Type,
  UseGuards,
  VERSION_NEUTRAL,
} from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import type { ErrorResponse } from './dashboard.messages.js';
import { DEFAULT_PATH, type LockDashboardRoute } from './dashboard.options.js';
import { DashboardService } from './dashboard.service.js';
import { PAGE_HTML, SCRIPT_HASH, STYLE_HASH } from './page.generated.js';
import { assertJsonBody, assertSameOrigin } from './same-origin.js';

/** The properties that the requests of Express and Fastify have in common. */
interface HttpRequest {
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly params: { readonly '*'?: string };
  readonly body?: unknown;
}

const SECURITY_HEADERS = {
  'Content-Security-Policy': [
    "default-src 'none'",
    `script-src '${SCRIPT_HASH}'`,
    `style-src '${STYLE_HASH}'`,
    "connect-src 'self'",
    // The icon of the browser tab.
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    // Makes the browser refuse `innerHTML` and the other ways of turning a text into markup.
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join('; '),
  'X-Frame-Options': 'DENY',
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'same-origin',
  'Cache-Control': 'no-store',
};

/** Creates a class for each dashboard, because NestJS stores the path and the guards on the class. */
export function createDashboardController(route: LockDashboardRoute): Type {
  const { path = DEFAULT_PATH, version = VERSION_NEUTRAL, guards, decorators = [] } = route;

  @Controller({ path, version })
  @UseGuards(...guards)
  class LockDashboardController {
    constructor(
      @Inject(DashboardService) private readonly dashboard: DashboardService,
      @Inject(HttpAdapterHost) private readonly adapterHost: HttpAdapterHost,
    ) {}

    /** Its route is set by {@link addPageRoute}. */
    getPage(@Req() { params }: HttpRequest, @Res() response: unknown): void {
      if (params['*']) throw new NotFoundException();
      this.send(response, 200, 'text/html', PAGE_HTML);
    }

    @Get('api/state')
    async getState(@Req() { url, headers }: HttpRequest, @Res() response: unknown): Promise<void> {
      await this.sendJson(response, () => {
        assertSameOrigin(headers);
        return this.dashboard.getState(new URLSearchParams(url.split('?')[1]).get('backend') ?? undefined);
      });
    }

    @Get('api/claims')
    async findClaims(@Req() { headers }: HttpRequest, @Res() response: unknown): Promise<void> {
      await this.sendJson(response, () => {
        assertSameOrigin(headers);
        return this.dashboard.findClaims(new URLSearchParams(String(headers['x-search'] ?? '')));
      });
    }

    /** Also pauses and resumes jobs, so that every rule of a guard or a proxy for revoking covers them too. */
    @Post('api/revoke')
    async revoke(@Req() { headers, body }: HttpRequest, @Res() response: unknown): Promise<void> {
      await this.sendJson(response, () => {
        assertSameOrigin(headers);
        assertJsonBody(headers);
        return this.dashboard.change(body);
      });
    }

    private async sendJson(response: unknown, handle: () => Promise<object>): Promise<void> {
      try {
        this.send(response, 200, 'application/json', JSON.stringify(await handle()));
      } catch (error) {
        // This includes lock errors. Their message is hidden from other clients, but an operator needs it.
        if (!(error instanceof HttpException)) throw error;
        const body: ErrorResponse = { statusCode: error.getStatus(), message: error.message };
        this.send(response, body.statusCode, 'application/json', JSON.stringify(body));
      }
    }

    private send(response: unknown, status: number, type: string, body: string): void {
      const { httpAdapter } = this.adapterHost;
      const headers = { ...SECURITY_HEADERS, 'Content-Type': `${type}; charset=utf-8` };
      for (const [name, value] of Object.entries(headers)) httpAdapter.setHeader(response, name, value);
      httpAdapter.reply(response, body, status);
    }
  }

  for (const decorate of decorators) decorate(LockDashboardController);
  return LockDashboardController;
}

/**
 * Serves the page with and without a trailing slash. Express ignores that slash. Fastify does not, and NestJS removes
 * it from a route, so Fastify needs a wildcard. The two platforms have no wildcard syntax in common.
 */
export function addPageRoute(controller: Type, platform: string): void {
  const prototype = controller.prototype as object;
  const descriptor = Object.getOwnPropertyDescriptor(prototype, 'getPage') as PropertyDescriptor;
  Get(platform === 'fastify' ? ['', '*'] : '')(prototype, 'getPage', descriptor);
}
