import type { HubConnection } from "@microsoft/signalr";

const PARAMETER = "presence_client=";

// Numbers connection attempts. Shared by all clients, so that it also rises when an application passes the same ID to a new client.
let lastAttempt = 0;

const addedQueries = new WeakMap<HubConnection, string>();

// Builds the value `ID.ATTEMPT.PLACE` that the client sends with each connection. The ID lets the server tell a reconnect from another
// device of the same user, and the attempt number shows which connection is newer. A login lasts from `start()` through all reconnects.
export class ClientIdentity {
  /** This login's position among the user's logins, from a server that closes the oldest. Sent back so that a reconnect keeps it. */
  place: string | undefined;
  readonly #chosenId: string | undefined;
  #id = "";

  // Whether the next attempt is the first after `start()`. Unlike a retry or reconnect, it may renew a cookie.
  #isStart = false;

  constructor(chosenId: string | undefined) {
    if (chosenId !== undefined && !(typeof chosenId === "string" && /^[\w-]{16,64}$/.test(chosenId))) {
      throw new TypeError(`Invalid clientId '${chosenId}'. Expected 16 to 64 letters, digits, hyphens or underscores, such as a UUID.`);
    }

    this.#chosenId = chosenId;
  }

  beginLogin(): void {
    this.#id = this.#chosenId ?? randomId();
    this.place = undefined;
    this.#isStart = true;
  }

  nextAttempt(): string {
    this.#isStart = false;
    return [this.#id, ++lastAttempt, this.place].filter(Boolean).join(".");
  }

  /** Adds the value to a closed connection's URL, unless that is signed or has an ID. `canMove`: a stopping node may ask it to move. */
  addTo(hub: HubConnection, { canMove }: { canMove: boolean }): void {
    this.removeFrom(hub);
    if (canChangeUrl(hub) && !hasSignedUrl(hub) && !hub.baseUrl.includes(PARAMETER)) {
      const flags = `${canMove ? "&presence_move=true" : ""}${this.#isStart ? "&presence_start=true" : ""}`;
      const query = `${hub.baseUrl.includes("?") ? "&" : "?"}${PARAMETER}${this.nextAttempt()}${flags}`;
      addedQueries.set(hub, query);
      hub.baseUrl += query;
    }
  }

  /** Restores the URL, so that the application cannot connect with an outdated attempt. */
  removeFrom(hub: HubConnection): void {
    if (canChangeUrl(hub)) {
      hub.baseUrl = hub.baseUrl.replace(addedQueries.get(hub) ?? "", "");
    }
  }
}

/** Whether the URL carries a signature, which another query parameter would invalidate. */
export const hasSignedUrl = (hub: HubConnection): boolean => /[?&][\w-]*(sig|signature|hmac)=/i.test(hub.baseUrl);

const canChangeUrl = (hub: HubConnection): boolean => Boolean(hub.baseUrl) && ["Disconnected", "Reconnecting"].includes(hub.state);

function randomId(): string {
  // React Native has no crypto. The ID only needs to differ from those of the same user.
  const bytes = globalThis.crypto?.getRandomValues(new Uint8Array(16)) ?? new Uint8Array(16).map(() => Math.random() * 256);
  return Array.from(bytes, byte => byte.toString(16).padStart(2, "0")).join("");
}
