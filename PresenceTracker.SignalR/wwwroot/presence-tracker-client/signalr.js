import { onDeadline } from "./deadline.js";
const SOCKET_OPEN_TIMEOUT_MS = 15_000;
const SOCKET_CONNECTING = 0;
/** Builds a connection that skips negotiation, so that it needs no sticky sessions. */
export async function buildHub(url, getToken) {
    // A static import would break pages without a build step, which load SignalR as a global.
    const { HubConnectionBuilder, HttpTransportType, LogLevel } = globalThis.signalR ??
        (await import("@microsoft/signalr").catch((cause) => {
            throw new Error("Failed to load SignalR. Install @microsoft/signalr, or add a script tag for signalr.min.js.", { cause });
        }));
    const options = { skipNegotiation: true, transport: HttpTransportType.WebSockets };
    if (getToken) {
        options.accessTokenFactory = async () => (await getToken()) ?? "";
    }
    // The default level would log the URL, which contains the token.
    return new HubConnectionBuilder().withUrl(url, options).configureLogging(LogLevel.Warning).build();
}
// The application's options for each connection, so that a second client on a connection does not wrap the wrappers of the first.
const originalOptions = new WeakMap();
/**
 * Takes control of the two waits that SignalR neither limits nor cancels: for the token and for the WebSocket to open. While either is
 * pending, the connection can be neither stopped nor started.
 *
 * SignalR has no public access to the options of a built connection, and its browser bundle renames private fields, so the options are
 * recognized by their content. A connection without such a field is left unchanged.
 * @param getSignal Returns a signal that is aborted when the current connection attempt is no longer needed.
 */
export function interceptWaits(hub, wrapTokenCallback, getSignal) {
    const fields = hub.connection ?? {};
    const name = Object.keys(fields).find(field => typeof fields[field]?.withCredentials === "boolean");
    if (name === undefined) {
        return;
    }
    const original = originalOptions.get(hub) ?? fields[name];
    originalOptions.set(hub, original);
    // Copied, because connections from one builder share their options.
    const options = (fields[name] = { ...original });
    if (options.accessTokenFactory) {
        options.accessTokenFactory = wrapTokenCallback(options.accessTokenFactory);
    }
    if (options.WebSocket) {
        options.WebSocket = new Proxy(options.WebSocket, {
            construct(Socket, args) {
                const socket = new Socket(...args);
                onDeadline(SOCKET_OPEN_TIMEOUT_MS, getSignal(), () => socket.readyState === SOCKET_CONNECTING && socket.close());
                return socket;
            },
        });
    }
}
