const PARAMETER = "presence_client=";
// Shared by all clients, so that the number also rises when an application passes the same ID to a new one.
let lastAttempt = 0;
// What was added to the URL of each connection.
const addedQueries = new WeakMap();
/** Lets the server tell a reconnect of this client from another device of the same user. */
export class ClientIdentity {
    /** The client's place in the order of the user's logins, from `presence_login`. */
    place;
    #chosenId;
    #id = "";
    constructor(chosenId) {
        if (chosenId !== undefined && !(typeof chosenId === "string" && /^[\w-]{16,64}$/.test(chosenId))) {
            throw new TypeError(`Invalid clientId '${chosenId}'. Expected 16 to 64 letters, digits, hyphens or underscores, such as a UUID.`);
        }
        this.#chosenId = chosenId;
    }
    beginLogin() {
        this.#id = this.#chosenId ?? randomId();
        this.place = undefined;
    }
    nextAttempt() {
        return [this.#id, ++lastAttempt, this.place].filter(Boolean).join(".");
    }
    /** Adds the next attempt to the URL of a connection that is not open, unless it is signed or has the application's own ID. */
    addTo(hub, { canMove }) {
        this.removeFrom(hub);
        if (canChangeUrl(hub) && !hasSignedUrl(hub) && !hub.baseUrl.includes(PARAMETER)) {
            const query = `${hub.baseUrl.includes("?") ? "&" : "?"}${PARAMETER}${this.nextAttempt()}${canMove ? "&presence_move=true" : ""}`;
            addedQueries.set(hub, query);
            hub.baseUrl += query;
        }
    }
    /** Restores the URL, so that the application cannot connect with an outdated attempt. */
    removeFrom(hub) {
        if (canChangeUrl(hub)) {
            hub.baseUrl = hub.baseUrl.replace(addedQueries.get(hub) ?? "", "");
        }
    }
}
/** Another parameter would invalidate the signature. */
export const hasSignedUrl = (hub) => /[?&][\w-]*(sig|signature|hmac)=/i.test(hub.baseUrl);
const canChangeUrl = (hub) => Boolean(hub.baseUrl) && ["Disconnected", "Reconnecting"].includes(hub.state);
function randomId() {
    // React Native has no crypto. The ID only needs to differ from those of the same user.
    const bytes = globalThis.crypto?.getRandomValues(new Uint8Array(16)) ?? new Uint8Array(16).map(() => Math.random() * 256);
    return Array.from(bytes, byte => byte.toString(16).padStart(2, "0")).join("");
}
