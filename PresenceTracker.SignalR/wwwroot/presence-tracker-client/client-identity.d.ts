import type { HubConnection } from "@microsoft/signalr";
/** Lets the server tell a reconnect of this client from another device of the same user. */
export declare class ClientIdentity {
    #private;
    /** The client's place in the order of the user's logins, from `presence_login`. */
    place: string | undefined;
    constructor(chosenId: string | undefined);
    beginLogin(): void;
    nextAttempt(): string;
    /** Adds the next attempt to the URL of a connection that is not open, unless it is signed or has the application's own ID. */
    addTo(hub: HubConnection, { canMove }: {
        canMove: boolean;
    }): void;
    /** Restores the URL, so that the application cannot connect with an outdated attempt. */
    removeFrom(hub: HubConnection): void;
}
/** Another parameter would invalidate the signature. */
export declare const hasSignedUrl: (hub: HubConnection) => boolean;
