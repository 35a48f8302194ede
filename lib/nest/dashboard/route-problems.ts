import { RequestMethod, VERSION_NEUTRAL, VersioningType } from '@nestjs/common';
import type { ApplicationConfig } from '@nestjs/core';
import { NESTJS } from '../lifecycle/nestjs-version.js';
import { DEFAULT_PATH, type LockDashboardRoute } from './dashboard.options.js';

/** Explains the routing settings of the application that would make a browser's requests fail with 404. */
export function* findRouteProblems(route: LockDashboardRoute, config: ApplicationConfig): Generator<string> {
  const path = (route.path ?? DEFAULT_PATH).replace(/^\/|\/$/g, '');
  const { exclude = [] } = config.getGlobalPrefixOptions();
  const isExcluded = (suffix: string, method = RequestMethod.GET): boolean =>
    exclude.some(
      ({ requestMethod, pathRegex }) =>
        [method, RequestMethod.ALL].includes(requestMethod) && pathRegex.test(`/${path}${suffix}`),
    );
  const excluded = new Set([
    isExcluded(''),
    isExcluded('/api/state'),
    isExcluded('/api/claims'),
    isExcluded('/api/revoke', RequestMethod.POST),
  ]);

  if (config.getGlobalPrefix() && excluded.size > 1) {
    yield `The dashboard's page cannot reach its data, because setGlobalPrefix() excludes only some of its routes. Exclude all of them: ['${path}', '${path}/${NESTJS.routeWildcard}'].`;
  }

  const type = config.getVersioning()?.type;
  const isNeutral = [route.version ?? VERSION_NEUTRAL].flat().includes(VERSION_NEUTRAL);

  if (!isNeutral && type !== VersioningType.URI && type !== VersioningType.CUSTOM) {
    yield "A browser cannot select the dashboard's `version`, because the application does not use URI versioning. Remove the option.";
  }
}
