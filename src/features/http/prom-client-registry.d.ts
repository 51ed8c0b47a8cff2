/**
 * Declares the types of prom-client's registry file. We import that file directly, because the
 * package's main module is slow to load, but prom-client only ships types for the main module.
 */
declare module 'prom-client/lib/registry.js' {
  import { Registry } from 'prom-client';
  export default Registry;
}
