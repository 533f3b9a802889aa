import type { PresenceClient } from "./presence-client.js";
import { SignIns } from "./sign-ins.js";
/** Who awaits the server's answer. */
export interface Waiting<T> {
    resolve(value: T): void;
    reject(error: unknown): void;
}
/** What is sent, so that it is the same after a reconnect whatever becomes of the object. */
export declare const copyOf: <TMeta extends object>(meta: TMeta | undefined) => TMeta;
/** One stay of this client in a topic, from `join` to `leave`, over as many connections as it takes. */
export declare class Membership<TMeta extends object> {
    /** Null for the id of the user. */
    readonly key: string | null;
    /** False for who only watches. */
    readonly isPresent: boolean;
    /** Whether it is told how many are there, and not who. */
    readonly countOnly: boolean;
    /** The latest that was asked for. */
    meta: TMeta;
    /** The latest that the server has taken; undefined before the first. */
    accepted: TMeta | undefined;
    readonly signIns: SignIns;
    /** Whether the server has been told of `meta` on this connection. */
    isTold: boolean;
    /** Those whose answer is the next one. */
    waiting: Waiting<string>[];
    /** Who is told when the server has ended it. */
    onLeft: Waiting<void> | undefined;
    constructor({ key, isPresent, countOnly }: {
        key?: string | null;
        isPresent: boolean;
        countOnly: boolean;
    }, meta: TMeta);
    /** Resolves with the ref that the server gives this meta. */
    ask(meta: TMeta): Promise<string>;
    /** Tells the server that it begins, with the meta that was asked for last. */
    enter(client: PresenceClient, topic: string): Promise<string>;
    takeWaiting(): Waiting<string>[];
}
