const CONNECT_MAX_MS = 15_000;
// In Node.js, SignalR sends the token in a header, which requires the WebSocket class of the ws package.
const isNode = () => globalThis.process?.release?.name === "node";
/**
 * Returns options for SignalR's `withUrl` that make a connection attempt from a page time out after 15 seconds. Without them, a browser
 * waits up to four minutes for a server that does not respond. In Node.js and web workers, the options are returned unchanged.
 */
export const withConnectTimeout = (options = {}) => {
    if (typeof document === "undefined" || isNode()) {
        return options;
    }
    class LimitedWebSocket extends WebSocket {
        constructor(...address) {
            super(...address);
            const timer = setTimeout(() => this.close(), CONNECT_MAX_MS);
            for (const event of ["open", "close"]) {
                this.addEventListener(event, () => clearTimeout(timer));
            }
        }
    }
    // SignalR supports the WebSocket option, but omits it from its types.
    return Object.assign({ WebSocket: LimitedWebSocket, timeout: CONNECT_MAX_MS }, options);
};
