using Microsoft.IdentityModel.Tokens;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Math.EC.Rfc8032;

namespace PresenceTracker.Host.Tokens;

/// <summary>An EdDSA public key (RFC 8037). .NET has no Ed25519, so this plugs Bouncy Castle into Microsoft's token validation.</summary>
internal sealed class Ed25519Key : SecurityKey, ICryptoProvider
{
    /// <summary>The values of <c>alg</c> in RFC 8037 and in RFC 9864.</summary>
    public static readonly string[] Algorithms = ["EdDSA", "Ed25519"];

    private readonly Ed25519PublicKeyParameters _key;

    private Ed25519Key(JsonWebKey key)
    {
        _key = new Ed25519PublicKeyParameters(Base64UrlEncoder.DecodeBytes(key.X));
        KeyId = key.Kid;
        CryptoProviderFactory = new CryptoProviderFactory { CustomCryptoProvider = this, CacheSignatureProviders = false };
    }

    public override int KeySize => Ed25519.PublicKeySize * 8;

    /// <returns>Null if it is not a valid Ed25519 signing key.</returns>
    public static Ed25519Key? From(JsonWebKey key)
    {
        try
        {
            return key is { Kty: "OKP", Crv: "Ed25519", Use: null or "" or "sig" } ? new Ed25519Key(key) : null;
        }
        catch (Exception invalid) when (invalid is ArgumentException or FormatException)
        {
            // One malformed key must not disable the issuer's other keys (RFC 7517, section 5).
            return null;
        }
    }

    bool ICryptoProvider.IsSupportedAlgorithm(string algorithm, params object[] args) => Algorithms.Contains(algorithm);

    object ICryptoProvider.Create(string algorithm, params object[] args) => new Verifier(this, algorithm);

    void ICryptoProvider.Release(object cryptoInstance) => (cryptoInstance as IDisposable)?.Dispose();

    private sealed class Verifier(Ed25519Key key, string algorithm) : SignatureProvider(key, algorithm)
    {
        private readonly Ed25519PublicKeyParameters _publicKey = key._key;

        public override byte[] Sign(byte[] input) => throw new NotSupportedException("A public key cannot sign.");

        public override bool Verify(byte[] input, byte[] signature) => Verify(input, 0, input.Length, signature, 0, signature.Length);

        public override bool Verify(
            byte[] input,
            int inputOffset,
            int inputLength,
            byte[] signature,
            int signatureOffset,
            int signatureLength
        ) =>
            signatureLength == Ed25519.SignatureSize
            && _publicKey.Verify(Ed25519.Algorithm.Ed25519, null, input, inputOffset, inputLength, signature, signatureOffset);

        protected override void Dispose(bool disposing) { }
    }
}
