// The user's own presence. It is owned by a connection to this node's hub, which reconnects automatically.

import { Presence, PresenceClient, withConnectTimeout } from '../lib/presence-tracker-client/index.js';
import { ApiError, hubToken, negotiate } from './api.js';

const { HttpTransportType, HubConnectionBuilder, LogLevel } = globalThis.signalR;

const REJOIN_TIMEOUT_MS = 5000;

/**
 * Stays in the room from a successful join() until leave() or the page closes. Calls the handler connection(isConnected) when the
 * connection is lost or restored, problem(error) when the node rejects a rejoin, problem(null) when that is resolved, and removed() when an
 * operator has ended the presence.
 */
export class OwnPresence {
    #client;
    #presence;
    #meta;
    #handlers;
    #isJoined = false;
    #cannotConnect = () => {};
    #isLeft = false;

    constructor(topic, key, meta, handlers) {
        this.topic = topic;
        this.key = key;
        this.#meta = meta;
        this.#handlers = handlers;
        const hub = new HubConnectionBuilder()
            .withUrl('hubs/presence', withConnectTimeout({
                accessTokenFactory: hubToken,
                skipNegotiation: true,
                transport: HttpTransportType.WebSockets,
            }))
            .configureLogging(LogLevel.None)
            .build();
        this.#client = new PresenceClient(hub);
        this.#client.onConnected(() => this.#found());
        this.#client.onDisconnected(error => this.#lost(error));
        this.#presence = new Presence(this.#client, topic);
        this.#presence.onError(error => (this.#isRemovedBy(error) ? this.#handlers.removed() : this.#problem(error)));
    }

    get meta() {
        return this.#meta;
    }

    /** Rejects if the node rejects the join or does not respond. The object cannot be used after that. */
    async join() {
        try {
            await negotiate();

            // A proxy may pass the negotiation request but block WebSockets.
            const failure = new Promise((_, reject) => (this.#cannotConnect = reject));
            this.#client.start();
            await Promise.race([this.#presence.join(this.key, this.#meta), failure]);
            this.#isJoined = true;
        } catch (error) {
            await this.#end();
            throw error;
        }
    }

    async update(meta) {
        this.#meta = meta;
        await this.#presence.update(meta);
    }

    /** Skips the reconnect delay, because the node is reachable or the page is visible again. */
    connectNow() {
        this.#client.connectNow();
    }

    /** After an outage, waits until the presence is listed again, or for the timeout. */
    async returned() {
        if (this.#isJoined && !this.#isLeft) {
            this.connectNow();
            const isBack = this.#presence.update(this.#meta).catch(error => this.#problem(error));
            await Promise.race([isBack, new Promise(resolve => setTimeout(resolve, REJOIN_TIMEOUT_MS))]);
        }
    }

    async leave() {
        this.#isLeft = true;
        try {
            await this.#presence.leave();
        } finally {
            await this.#end();
        }
    }

    async #lost(error) {
        this.#cannotConnect(error);
        if (this.#isLeft) {
            return;
        }

        this.#handlers.connection(false);
        try {
            await negotiate();
        } catch (error) {
            // The banner already reports a node that is unreachable or not ready.
            if (error instanceof ApiError && error.status < 500) {
                this.#problem(error);
            }
        }
    }

    #found() {
        // From now on, a lost connection is retried.
        this.#cannotConnect = () => {};
        this.#handlers.connection(true);
        this.#handlers.problem(null);
    }

    #isRemovedBy(error) {
        return error.code === 'Disconnected' && this.#presence.status === 'failed';
    }

    #problem(error) {
        if (!this.#isLeft) {
            this.#handlers.problem(error);
        }
    }

    #end() {
        this.#isLeft = true;
        this.#handlers.connection(true);
        return this.#client.stop();
    }
}
