import type { Connection } from "./connection.js";
import type { Log } from "./log.js";
import type { Reconciler } from "./reconciler.js";
import type { TokenRenewal } from "./token-renewal.js";
import type { Topics } from "./topics.js";
/** Moves the client to another node when its own asks for that. See `MoveStage` for the steps. */
export declare class Mover {
    #private;
    constructor(connection: Connection, reconciler: Reconciler, topics: Topics, tokens: TokenRenewal, log: Log);
    moveIfAsked(): Promise<void>;
}
