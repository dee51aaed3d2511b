// A company's identity provider for tests: npm's oidc-provider, with people who can be changed. It is at
// localhost and the nodes are at 127.0.0.1, which browsers take for different sites.
import { createPrivateKey, generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import Provider from 'oidc-provider';

export const clientID = 'lpmos';
export const clientSecret = 'a secret: 100% + more';

/** @param {string} kid */
export const newKey = (kid) => ({ ...generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' }), kid, alg: 'RS256' });

const signInPage = '<!doctype html><title>Company</title><link rel="icon" href="data:,"><form method="post"><input name="login"><button>Go on</button></form>';

/** Signs an ID token again, with other claims. @param {string} token @param {object} change @param {any} key */
function resigned(token, change, key) {
  const [header, payload] = token.split('.');
  const claims = { ...JSON.parse(Buffer.from(payload, 'base64url').toString()), ...change };
  const signed = `${header}.${Buffer.from(JSON.stringify(claims)).toString('base64url')}`;
  return `${signed}.${sign('sha256', Buffer.from(signed), createPrivateKey({ key, format: 'jwk' })).toString('base64url')}`;
}

export class Company {
  /** Claims by subject. @type {Map<string, object>} */
  people = new Map();
  /** While set, the ID tokens of sign-ins get these claims, or this signature. @type {{claims?: object, key?: object}|undefined} */
  spoil;
  issuer = '';
  requests = 0;
  refreshes = 0;
  /** Refresh tokens that were used twice. */
  reuses = 0;
  #port = 0;
  /** @type {any} */ #key;
  /** @type {any} */ #provider;
  /** @type {any} */ #answer;
  #server = createServer((req, res) => {
    this.requests++;
    if (req.url?.startsWith('/interaction/')) this.#interact(req, res).catch((e) => res.writeHead(500).end(String(e)));
    else this.#answer(req, res);
  });

  /** @param {string[]} redirects @param {number} [port] */
  constructor(redirects, port = 0) {
    this.redirects = redirects;
    this.#port = port;
  }

  async start() {
    await once(this.#server.listen(this.#port, '127.0.0.1'), 'listening');
    this.#port = /** @type {any} */ (this.#server.address()).port;
    this.issuer = `http://localhost:${this.#port}`;
    if (!this.#provider) this.useKey(newKey('first'));
  }

  async stop() {
    if (!this.#server.listening) return;
    const closed = once(this.#server.close(), 'close');
    this.#server.closeAllConnections();
    await closed;
  }

  /** Signs with this key from now on, and publishes no other. @param {object} key */
  useKey(key) {
    this.#key = key;
    this.#provider = new Provider(this.issuer, {
      adapter: (/** @type {string} */ model) => this.#storeOf(model),
      clients: [{ client_id: clientID, client_secret: clientSecret, redirect_uris: this.redirects, grant_types: ['authorization_code', 'refresh_token'] }],
      jwks: { keys: [key] },
      cookies: { keys: ['of the tests'] },
      claims: { openid: ['sub'], profile: ['preferred_username'], groups: ['groups'] },
      features: { devInteractions: { enabled: false } },
      pkce: { required: () => true },
      rotateRefreshToken: true,
      ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, RefreshToken: 600, Session: 600 },
      findAccount: (/** @type {any} */ _, /** @type {string} */ sub) => (this.people.has(sub) ? { accountId: sub, claims: () => ({ sub, ...this.people.get(sub) }) } : undefined),
    });
    this.#provider.on('refresh_token.consumed', () => this.refreshes++);
    this.#provider.on('grant.error', (/** @type {any} */ _, /** @type {any} */ e) => { if (/already used/.test(e.error_detail)) this.reuses++; });
    this.#provider.use(async (/** @type {any} */ ctx, /** @type {() => Promise<void>} */ next) => {
      await next();
      if (this.spoil && ctx.body?.id_token && ctx.oidc.params.grant_type === 'authorization_code') {
        ctx.body.id_token = resigned(ctx.body.id_token, this.spoil.claims ?? {}, this.spoil.key ?? this.#key);
      }
    });
    this.#answer = this.#provider.callback();
  }

  /** @type {Map<string, any>} */
  #stored = new Map();

  /** Sessions and tokens outlast a change of the key. @param {string} model */
  #storeOf(model) {
    const all = this.#stored;
    return {
      upsert: (/** @type {string} */ id, /** @type {any} */ value) => all.set(`${model} ${id}`, value),
      find: (/** @type {string} */ id) => all.get(`${model} ${id}`),
      findByUid: (/** @type {string} */ uid) => [...all.values()].find((value) => value.kind === model && value.uid === uid),
      consume: (/** @type {string} */ id) => { all.get(`${model} ${id}`).consumed = Math.floor(Date.now() / 1000); },
      destroy: (/** @type {string} */ id) => all.delete(`${model} ${id}`),
      revokeByGrantId: (/** @type {string} */ id) => all.forEach((value, key) => { if (value.grantId === id) all.delete(key); }),
    };
  }

  /** Asks who it is, and consents for them. @param {any} req @param {any} res */
  async #interact(req, res) {
    const { params } = await this.#provider.interactionDetails(req, res);
    if (req.method === 'GET') {
      res.writeHead(200, { 'Content-Type': 'text/html' }).end(signInPage);
      return;
    }
    const accountId = new URLSearchParams(await text(req)).get('login');
    const grant = new this.#provider.Grant({ accountId, clientId: clientID });
    grant.addOIDCScope(params.scope);
    const result = accountId ? { login: { accountId }, consent: { grantId: await grant.save() } } : { error: 'access_denied', error_description: 'the person went back' };
    await this.#provider.interactionFinished(req, res, result);
  }
}
