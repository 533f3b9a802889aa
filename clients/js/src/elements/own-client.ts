import type { TokenCallback } from "../common/types.js";
import { withConnectTimeout } from "../connections/connect-timeout.js";
import type { SignalRModule } from "../connections/load-signalr.js";
import { PresenceClient } from "../presence-client.js";

const ADVICE = "To use another transport where WebSockets are blocked, call configure({ negotiate: true }).";

/** A browser does not say why a WebSocket has failed, so the advice is added unless one has opened before. */
export function createWebSocketClient(url: string, getToken: TokenCallback | undefined): PresenceClient {
  const warn = (text: string) => console.warn(client.status === "connecting" && text.includes("WebSocket") ? `${text} ${ADVICE}` : text);
  const client: PresenceClient = new PresenceClient(url, getToken, { logger: { debug() {}, warn, error: error => console.error(error) } });
  return client;
}

/** The client takes over `accessTokenFactory`, and treats it like `getToken`. SignalR's own log would show the token. */
export function createNegotiatingClient(signalR: SignalRModule, url: string, getToken: TokenCallback | undefined): PresenceClient {
  const options = withConnectTimeout(getToken && { accessTokenFactory: getToken as () => string });
  return new PresenceClient(new signalR.HubConnectionBuilder().withUrl(url, options).configureLogging(signalR.LogLevel.None).build());
}
