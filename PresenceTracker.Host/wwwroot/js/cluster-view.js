// One card for each node, as this node sees it.

import { element, identified, setText, showRows } from '../rooms/dom.js';
import { bytes, counted, nodeHue, nodeMark, number, rate } from './painting.js';
import { Sparkline } from './sparkline.js';
import { Traffic } from './traffic.js';

const STATE_LABELS = { up: 'up', suspect: 'suspect', down: 'down' };

export class ClusterView {
    #list = document.getElementById('nodes');
    #summary = document.getElementById('cluster-summary');
    #self = document.getElementById('self-address');
    #cards = new Map();
    #onStateChange;

    /** @param onStateChange Called with (address, state, isRestarted) for each change after the first poll. */
    constructor(onStateChange) {
        this.#onStateChange = onStateChange;
    }

    /** @param cluster Null if the caller may not read the nodes. */
    show(cluster) {
        const { self = '', nodes = [] } = cluster ?? {};
        nodes.map(node => node.address).sort().forEach(nodeHue);
        const isFirst = this.#cards.size === 0;
        const cards = new Map();
        for (const node of inOrder(nodes.map(node => node.self ? withTotals(node, nodes) : node))) {
            cards.set(node.address, this.#cardOf(node, isFirst));
            cards.get(node.address).show(node);
        }

        const gone = [...this.#cards.keys()].filter(address => cluster && !cards.has(address));
        gone.forEach(address => this.#onStateChange(address, 'removed'));
        this.#cards = cards;
        showRows(this.#list, [...cards.values()].map(card => card.element));
        setText(this.#self, self);
        setText(this.#summary, cluster ? summaryOf(nodes) : 'Requires the API key');
    }

    /** Marks the cards as possibly out of date. */
    showStale(isStale) {
        this.#list.classList.toggle('stale', isStale);
    }

    #cardOf(node, isFirst) {
        const known = this.#cards.get(node.address);
        if (!known) {
            if (!isFirst) {
                this.#onStateChange(node.address, node.state);
            }

            return new NodeCard(node.address);
        }

        if (known.state !== node.state || known.incarnation !== node.incarnation) {
            this.#onStateChange(node.address, node.state, known.incarnation !== node.incarnation);
        }

        return known;
    }
}

class NodeCard {
    #traffic = new Traffic();
    #sparkline = new Sparkline();
    #badge = element('span', 'badge');
    #selfTag = element('span', 'tag', 'this node');
    #values = {
        presences: element('dd', ''),
        lag: element('dd', ''),
        sent: element('dd', ''),
        received: element('dd', ''),
        incarnation: element('dd', 'mono'),
    };

    constructor(address) {
        this.element = element('li', 'node-card',
            element('p', 'node-title', nodeMark(address), element('strong', 'mono', address), this.#selfTag, this.#badge),
            element('dl', 'figures',
                pair('Presences', this.#values.presences),
                pair('Lag', this.#values.lag),
                pair('Sent', this.#values.sent),
                pair('Received', this.#values.received),
                pair('Incarnation', this.#values.incarnation)),
            this.#sparkline.element);
        identified(address, this.element).dataset.address = address;
    }

    show(node) {
        this.state = node.state;
        this.incarnation = node.incarnation;
        this.element.dataset.state = node.state;
        setText(this.#badge, STATE_LABELS[node.state] ?? node.state);
        this.#selfTag.hidden = !node.self;
        this.#traffic.sample(node, performance.now());
        const rates = this.#traffic.rates;
        setText(this.#values.presences, number(node.presences));
        setText(this.#values.lag, node.lag === 0 ? 'none' : counted(node.lag, 'change behind', 'changes behind'));
        setText(this.#values.sent, rates ? perSecond(rates.sentMessages, rates.sentBytes) : '–');
        setText(this.#values.received, rates ? perSecond(rates.receivedMessages, rates.receivedBytes) : '–');
        setText(this.#values.incarnation, node.incarnation);
        this.#sparkline.draw(this.#traffic.history);
    }
}

const pair = (term, value) => element('div', '', element('dt', '', term), value);

const perSecond = (messages, byteCount) => `${rate(messages)} msg/s, ${bytes(byteCount)}/s`;

/** A node has no traffic with itself: its card shows the total for all other nodes. */
function withTotals(self, nodes) {
    const total = (way, unit) => nodes.reduce((sum, node) => sum + node[way][unit], 0);
    const both = way => ({ messages: total(way, 'messages'), bytes: total(way, 'bytes') });
    return { ...self, sent: both('sent'), received: both('received') };
}

/** This node first, the others by address. */
const inOrder = nodes => nodes.toSorted((a, b) => b.self - a.self || (a.address < b.address ? -1 : 1));

function summaryOf(nodes) {
    const count = state => nodes.filter(node => node.state === state).length;
    const parts = ['up', 'suspect', 'down'].filter(state => count(state) > 0).map(state => `${count(state)} ${state}`);
    return `${counted(nodes.length, 'node', 'nodes')}: ${parts.join(', ')}`;
}
