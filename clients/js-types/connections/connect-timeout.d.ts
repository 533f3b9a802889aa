import type { IHttpConnectionOptions } from "@microsoft/signalr";
/**
 * Returns options for SignalR's `withUrl` that make a connection attempt from a page time out after 15 seconds. Without them, a browser
 * waits up to four minutes for a server that does not respond. In Node.js and web workers, the options are returned unchanged.
 */
export declare const withConnectTimeout: (options?: IHttpConnectionOptions) => IHttpConnectionOptions;
