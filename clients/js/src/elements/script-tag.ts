// The entry point of elements.js, which a page loads from the server that has the hub.

import { page } from "./page.js";

export * from "../elements.js";
export * from "../index.js";

// Keeps the server's origin and path base. The first folder is that of the NuGet package, and the second that of the standalone server.
const [, server] = /^(.*)\/(?:_content\/PresenceTracker\.SignalR|lib)\/presence-tracker-client\//i.exec(import.meta.url) ?? [];
if (server) {
  page.defaultUrl = `${server}/hubs/presence`;
}
