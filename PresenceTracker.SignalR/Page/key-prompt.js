// The form that asks for the API key, below the page's header. The standalone server's pages import this file too.

import { element, show } from './dom.js';
import { apiKey } from './http.js';

const FORM = `
    <p>This server needs a key, which you get from its operator. The key is kept only in this tab.</p>
    <div class="field">
        <label for="api-key"></label>
        <input id="api-key" type="password" required autocomplete="off" spellcheck="false" aria-describedby="key-problem">
    </div>
    <button>Continue</button>
    <p id="key-problem" class="problem" role="alert" hidden></p>`;

export class KeyPrompt {
    #form = Object.assign(document.createElement('form'), { id: 'key-form', hidden: true, innerHTML: FORM });
    #field = this.#form.querySelector('input');
    #problem = this.#form.querySelector('#key-problem');
    #signOut = Object.assign(element('button', 'link', 'Sign out'), { id: 'sign-out', hidden: true });
    #isAsking = false;

    /** @param onChange Called when the user has entered a key or signed out. Try the key, and then call ask or close. */
    constructor(label, onChange) {
        const use = key => {
            apiKey.value = key;
            this.#isAsking = false;
            show(this.#problem, null);
            onChange();
        };
        this.#form.querySelector('label').textContent = label;
        this.#form.addEventListener('submit', event => {
            event.preventDefault();
            use(this.#field.value.replace(/\p{Cc}/gu, '').trim());
        });
        this.#signOut.addEventListener('click', () => use(''));
        document.querySelector('header').append(this.#signOut);
        document.querySelector('header').after(this.#form);
    }

    /** Call it when the server has rejected the key, or asked for one. Repeated calls do not move the focus. */
    ask(reason) {
        if (this.#isAsking) {
            return;
        }

        const hint = /^[\p{Pi}\p{Pf}"'„]/u.test(apiKey.value) ? 'Enter it without the quotes.' : 'Check it, and enter it again.';
        show(this.#problem, apiKey.value && (reason ?? `Wrong key. ${hint}`));
        this.#isAsking = this.#signOut.hidden = true;
        this.#form.hidden = false;
        this.#field.focus();
        this.#field.select();
    }

    /** Call it when the server has accepted a request. */
    close() {
        this.#isAsking = false;
        this.#form.hidden = true;
        this.#form.reset();
        this.#signOut.hidden = !apiKey.value;
    }
}
