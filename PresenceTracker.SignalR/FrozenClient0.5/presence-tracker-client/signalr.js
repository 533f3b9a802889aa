import { onDeadline } from "./deadline.js";
import { callTokenCallback } from "./token-source.js";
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
        options.accessTokenFactory = (signal) => callTokenCallback(getToken, signal);
    }
    // The client logs failures itself. SignalR would also log every rejected attempt to move, and the URL, which contains the token.
    return new HubConnectionBuilder().withUrl(url, options).configureLogging(LogLevel.None).build();
}
/** Returns the fields of SignalR's inner connection, and the name of the one that holds its options. */
function findOptions(hub) {
    const fields = hub.connection ?? {};
    return [fields, Object.keys(fields).find(field => typeof fields[field]?.withCredentials === "boolean")];
}
/**
 * Replaces the token that SignalR sends with the requests of long polling and server-sent events. It would keep the first one, and close
 * the connection when the server rejects that. Its HTTP client is recognized by the token callback that it holds.
 */
export function setHttpToken(hub, token) {
    const [fields, name = ""] = findOptions(hub);
    const callback = fields[name]?.accessTokenFactory;
    for (const field of Object.values(fields)) {
        if (callback && field?.getCookieString && Object.values(field).includes(callback)) {
            Object.keys(field).filter(key => typeof field[key] === "string").forEach(key => (field[key] = token));
        }
    }
}
/** Whether any call, including the application's own, has no reply yet. SignalR keeps their callbacks in an object, by number. */
export const hasPendingCalls = (hub) => Object.values(hub).some(field => field?.constructor === Object && Object.keys(field).some(id => /^\d+$/.test(id)));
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
    const [fields, name] = findOptions(hub);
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
