// Serves npm's oidc-provider on loopback, prints its issuer, and exits when standard input closes.
// Usage: node provider.mjs DIRECTORY-OF-OIDC-PROVIDER REDIRECT-URL
// There is no login form: the login_hint of the authorization request selects the account.
import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { pathToFileURL } from 'node:url';

const [directory, redirect] = process.argv.slice(2);
const { default: Provider } = await import(pathToFileURL(`${directory}/lib/index.js`));

const operator = { email: 'ada@example.com', email_verified: true, groups: ['staff', 'cn=sre,dc=example'] };
const accounts = {
  ada: operator,
  bob: { email: 'bob@example.com', groups: 'developers' },
  eve: { email: 'eve@example.com', groups: ['staff'] },
  guest: { email: 'guest@example.com' },
  many: { ...operator, groups: [...Array(2000).keys()].map((n) => `group-${n}`).concat('developers') },
  unverified: { ...operator, email_verified: false, preferred_username: 'mallory <m>\nFairlead-Uninstall: web' },
  nested: { name: 'Zoë Ó', realm_access: { roles: ['developers'] } },
  'wrong-audience': operator,
  'in-id-token': {},
  // Entra ID replaces the groups with this marker if there are more than 200.
  overage: { email: 'dee@example.com', _claim_names: { groups: 'src1' }, _claim_sources: { src1: { endpoint: 'https://graph.example/getMemberObjects' } } },
  'in-access-token': { email: 'kc@example.com' },
  'foreign-access-token': { email: 'kc@example.com' },
  namesake: { ...operator, groups: ['staff'] },
};
// The token endpoint replaces the ID token of these accounts with one that has these properties.
const replaced = {
  'wrong-audience': { client: 'other', claims: {} },
  'in-id-token': { client: 'fairlead', claims: { email: 'cy@example.com', groups: ['developers'] } },
  overage: { client: 'fairlead', claims: accounts.overage },
};
// Like Keycloak, the token endpoint gives these accounts a signed access token with their roles. The value is its client.
const rolesIssuedTo = { 'in-access-token': 'fairlead', 'foreign-access-token': 'other' };

// The key is copied through PEM. A generated key shares a lock with its generator, so Node 20 can deadlock if that is
// collected during the export.
const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048, privateKeyEncoding: { type: 'pkcs8', format: 'pem' } });

const server = createServer().listen(0, '127.0.0.1');
await once(server, 'listening');
const issuer = `http://127.0.0.1:${server.address().port}`;
const provider = new Provider(issuer, {
  clients: [
    { client_id: 'fairlead', client_secret: 'c4nary+/=', redirect_uris: [redirect] },
    { client_id: 'other', token_endpoint_auth_method: 'none', redirect_uris: [redirect] },
    { client_id: 'no-groups-scope', token_endpoint_auth_method: 'none', redirect_uris: [redirect], scope: 'openid profile email' },
  ],
  scopes: ['openid', 'profile', 'email', 'groups'],
  claims: { openid: ['sub'], email: ['email', 'email_verified'], profile: ['name', 'preferred_username', 'realm_access'], groups: ['groups'] },
  jwks: { keys: [createPrivateKey(privateKey).export({ format: 'jwk' })] },
  cookies: { keys: ['test'] },
  pkce: { required: () => true },
  ttl: { IdToken: 300, AccessToken: 300, Interaction: 300, Session: 300, Grant: 300 },
  features: { devInteractions: { enabled: false } },
  findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, ...accounts[sub] }) }),
  renderError: (ctx, error) => { ctx.body = error; },
});

provider.use(async (ctx, next) => {
  if (ctx.path.startsWith('/interaction/')) {
    ctx.redirect(await provider.interactionResult(ctx.req, ctx.res, await decide(ctx)));
    return;
  }
  await next();
  const code = ctx.body?.id_token && ctx.oidc.entities.AuthorizationCode;
  const replacement = replaced[code?.accountId];
  if (replacement) {
    ctx.body.id_token = await sign(replacement.client, { sub: code.accountId, nonce: code.nonce, ...replacement.claims });
  }
  const azp = rolesIssuedTo[code?.accountId];
  if (azp) {
    ctx.body.access_token = await sign('other', { sub: code.accountId, azp, realm_access: { roles: ['developers'] } });
  }
});

async function sign(client, claims) {
  const token = new provider.IdToken({}, { client: await provider.Client.find(client) });
  Object.entries(claims).forEach(([name, value]) => token.set(name, value));
  return token.issue({ use: 'idtoken', expiresAt: Math.floor(Date.now() / 1000) + 300 });
}

async function decide(ctx) {
  const { params } = await provider.interactionDetails(ctx.req, ctx.res);
  const accountId = params.login_hint ?? 'ada';
  if (!accounts[accountId]) {
    return { error: 'access_denied', error_description: 'unknown account' };
  }
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  return { login: { accountId }, consent: { grantId: await grant.save() } };
}

server.on('request', provider.callback());
process.stdin.on('end', () => process.exit()).resume();
console.log(`issuer ${issuer}`);
