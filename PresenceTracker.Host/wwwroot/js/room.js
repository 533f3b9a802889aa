// One room: its list and the user's own presence, on one connection to this node's hub. The client reconnects and rejoins by itself.

import { Presence, PresenceClient, withConnectTimeout } from '../lib/presence-tracker-client/index.js';
import { parseJson } from '../rooms/http.js';
import { closeReasonOf, hasUserToken, hubToken, negotiate } from './api.js';

const { HttpTransportType, HubConnectionBuilder, JsonHubProtocol, LogLevel } = globalThis.signalR;

// The client does not repeat a rejected call whose promise reports the error. These rejections pass, so this page does.
const PASSING_CODES = ['Banned', 'RateLimited', 'Overloaded', 'Unavailable', 'Timeout', 'InternalError'];
const RETRY_DELAY_MS = 2000;

const DENIAL_CODES = ['Banned', 'Forbidden', 'Unauthenticated', 'TokenExpired'];

/** Keeps the numbers in metas as they were written. SignalR ends each message with a record separator. */
class ExactJsonProtocol extends JsonHubProtocol {
    parseMessages(text) {
        return text.split('\x1e').slice(0, -1).map(parseJson);
    }
}

/**
 * Calls these handlers: changed() when the list or a property has changed, activity({ kind, key, meta }) for each live change of the list,
 * caughtUp({ joined, left }) for the changes during an outage, removed(error) when an operator has kicked or removed the user,
 * identified(userId) when the node has named the user of the token, and denied() when the user may no longer see the list.
 */
export class Room {
    /** The user ID that the node reads from the token; null without a token, and until the first connection. */
    userId = null;

    /** Why the node does not serve the list or the presence. It is cleared when both work again. */
    rejection = null;

    #handlers;
    #client;
    #list;
    #own = null;
    #name = null;
    #hasJoined = false;
    #meta;
    #hasList = false;
    #hasFailedToConnect = false;

    // Counts the changes that the next list brings; null while the list is live.
    #missed = { joined: 0, left: 0 };

    constructor(topic, handlers) {
        this.topic = topic;
        this.#handlers = handlers;
        const options = { accessTokenFactory: hubToken, skipNegotiation: true, transport: HttpTransportType.WebSockets };
        const hub = new HubConnectionBuilder()
            .withUrl('hubs/presence?nodes=true', withConnectTimeout(options))
            .withHubProtocol(new ExactJsonProtocol())
            .configureLogging(LogLevel.None)
            .build();
        this.#client = new PresenceClient(hub);
        this.#client.onConnected(() => this.#connected(hub));
        this.#client.onDisconnected(error => this.#disconnected(error));
        this.#client.start();

        this.#list = new Presence(this.#client, topic);
        this.#list.onJoin((key, current, { metas }) => this.#report(current ? 'arrived' : 'joined', key, metas[0]));
        this.#list.onLeave((key, current, { metas }) => this.#report(current.metas.length > 0 ? 'departed' : 'left', key, metas[0]));
        this.#list.onUpdate((key, _, meta) => this.#report('updated', key, meta));
        this.#list.onSync(() => this.#synced());
        this.#list.addListener('status', (status, error) => {
            this.#missed ??= status === 'active' ? null : { joined: 0, left: 0 };
            this.#statusChanged(error);
        });

        // The status reports a rejection too.
        this.#persist(this.#list, () => this.#list.watch()).catch(() => {});
    }

    /** The entries by key; null until the first list has arrived. */
    get users() {
        return this.#hasList ? this.#list.state : null;
    }

    /** The key that the user has joined as, or is joining as; null if none. */
    get ownKey() {
        return this.#own && (this.userId ?? this.#name);
    }

    /** Stays true during a reconnect, but not while the node rejects the presence. */
    get isJoined() {
        return this.#hasJoined && (this.#own.status === 'active' || !this.rejection);
    }

    get isConnected() {
        return this.#client.status === 'connected';
    }

    /** Whether the list has stopped following the room, or cannot be loaded. */
    get isOutOfDate() {
        return this.#list.status !== 'active' && (this.#hasList || (this.#hasFailedToConnect && !this.rejection));
    }

    /** Waits for a connection, and for the end of a ban. Rejects if the node rejects the join for another reason. */
    async join(name, meta) {
        const key = hasUserToken() ? null : name;
        const own = new Presence(this.#client, this.topic);
        own.addListener('status', (status, error) => {
            if (status === 'failed' && error.code === 'Disconnected') {
                this.leave();
                this.#handlers.removed(error);
            } else {
                this.#statusChanged(error);
            }
        });
        this.leave();
        [this.#own, this.#name, this.#meta] = [own, name, meta];
        try {
            await this.#persist(own, () => own.track(key, meta));
        } catch (error) {
            this.leave();
            throw error;
        }

        this.#hasJoined ||= own === this.#own;
        this.#handlers.changed();
    }

    update(changes) {
        const own = this.#own;
        Object.assign(this.#meta, changes);
        return this.#persist(own, () => own.update(this.#meta));
    }

    leave() {
        const own = this.#own;
        [this.#own, this.#hasJoined] = [null, false];

        // The client repeats a leave that fails.
        own?.leave().catch(() => {});
        this.#statusChanged();
    }

    /** Skips the reconnect delay, or checks the connection. */
    connectNow() {
        this.#client.connectNow();
    }

    close() {
        this.leave();
        this.#client.stop().catch(() => {});
    }

    async #persist(presence, call) {
        const isWanted = () => this.#client.status !== 'stopped' && [this.#list, this.#own].includes(presence);
        while (isWanted()) {
            try {
                return await call();
            } catch (error) {
                if (isWanted() && !PASSING_CODES.includes(error.code)) {
                    throw error;
                }
            }

            await new Promise(resolve => setTimeout(resolve, RETRY_DELAY_MS));
        }
    }

    #report(kind, key, meta) {
        if (this.#missed === null) {
            this.#handlers.activity({ kind, key, meta });
        } else if (kind in this.#missed) {
            this.#missed[kind]++;
        }
    }

    #synced() {
        if (this.#hasList && this.#missed?.joined + this.#missed?.left > 0) {
            this.#handlers.caughtUp(this.#missed);
        }

        this.#hasList = true;
        this.#missed = null;
        this.#handlers.changed();
    }

    #statusChanged(error) {
        if ([this.#list, this.#own ?? this.#list].every(presence => presence.status === 'active')) {
            this.rejection = null;
        } else if (error && error.code !== 'Disconnected') {
            this.#rejected(error);
        }

        this.#handlers.changed();
    }

    #rejected(error) {
        this.rejection = error;
        if (this.#hasList && this.#list.status !== 'active' && DENIAL_CODES.includes(error.code)) {
            this.#hasList = false;
            this.#handlers.denied();
        }
    }

    #connected(hub) {
        this.#hasFailedToConnect = false;
        this.rejection = this.rejection?.needsKey ? null : this.rejection;
        this.#handlers.changed();

        // If the call fails, the next connection repeats it.
        if (hasUserToken() && this.userId === null) {
            hub.invoke('GetPresenceUserId').then(userId => this.#identified(userId), () => {});
        }
    }

    #identified(userId) {
        this.userId = userId;
        this.#handlers.identified(userId);
        this.#handlers.changed();
    }

    async #disconnected(error) {
        if (error?.code === 'Disconnected') {
            this.#handlers.removed(error);
        } else if (closeReasonOf(error)) {
            this.#rejected(Object.assign(new Error(closeReasonOf(error)), { code: error.code }));
        }

        // Only an ordinary request returns the node's reason for rejecting a connection.
        const failure = await negotiate().then(() => null, cause => cause);
        if (['connecting', 'reconnecting'].includes(this.#client.status)) {
            this.#hasFailedToConnect = true;
            if (failure?.isRejection) {
                this.#rejected(failure);
            }

            this.#handlers.changed();
        }
    }
}
