/** The response of /v1/links. */
export type { LinkStatus, LinksReport } from '../../../group/node-reports.js';
