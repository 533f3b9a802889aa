using System.Globalization;
using System.Text.RegularExpressions;
using Npgsql;

namespace PresenceTracker.PostgreSql;

/// <summary>Translates a connection string's parameters for Npgsql. Call <c>Set</c> for each one, and then <c>ToSettings</c>.</summary>
/// <remarks>An invalid parameter causes a <see cref="FormatException"/> with the cause, and without the value.</remarks>
/// <param name="isLibpq">Whether TLS follows the rules of libpq (PostgreSQL's own client library) where those of Npgsql differ.</param>
internal sealed partial class PostgreSqlParameters(bool isLibpq)
{
    // The parameters of libpq, JDBC and Prisma whose names in Npgsql differ by more than case and underscores.
    private static readonly Dictionary<string, string> NpgsqlNames = new(StringComparer.OrdinalIgnoreCase)
    {
        ["dbname"] = "Database",
        ["user"] = "Username",
        ["connect_timeout"] = "Timeout",
        ["sslcert"] = "SslCertificate",
        ["sslrootcert"] = "RootCertificate",
        ["gssencmode"] = "GssEncryptionMode",
        ["target_session_attrs"] = "TargetSessionAttributes",
        ["keepalives_idle"] = "TcpKeepAliveTime",
        ["keepalives_interval"] = "TcpKeepAliveInterval",
        ["currentSchema"] = "SearchPath",
        ["schema"] = "SearchPath",
    };

    private static readonly (string Libpq, string Npgsql)[] AuthMethods =
    [
        ("password", "Password"),
        ("md5", "MD5"),
        ("gss", "GSS"),
        ("sspi", "SSPI"),
        ("scram-sha-256", "ScramSHA256"),
        ("none", "None"),
    ];

    // By default, Npgsql prints an error on machines without Kerberos libraries, such as .NET's container images.
    private readonly NpgsqlConnectionStringBuilder _settings = new() { GssEncryptionMode = GssEncryptionMode.Disable };

    private string? _ports;
    private string? _addresses;
    private string? _fallbackName;
    private bool _hasSslMode;
    private bool _forbidsKeepAlive;

    public bool HasPassword => _settings.Password is not null || _settings.SslPassword is not null;

    public static string Unescape(string text) => Escaped().Replace(text, "$1");

    /// <param name="followsPassword">Whether an unknown name could be the rest of a password that lacks quotes.</param>
    public void Set(string name, string value, bool followsPassword = false)
    {
        switch (name.ToUpperInvariant(), value)
        {
            case ("PORT", _):
                _ports = value;
                break;
            case ("HOSTADDR", _):
                _addresses = value;
                break;
            case ("FALLBACK_APPLICATION_NAME", _):
                _fallbackName = value;
                break;
            case ("KEEPALIVES", "0" or "1"):
                (_forbidsKeepAlive, _settings.TcpKeepAlive) = (value == "0", true); // ResolveKeepAlive turns it off if forbidden.
                break;
            case ("SSL", "true") or ("REQUIRESSL", "1"):
                SetKeyword("sslmode", "require");
                break;
            case ("LOAD_BALANCE_HOSTS", "random" or "disable"):
                _settings.LoadBalanceHosts = value == "random";
                break;
            case ("REQUIRE_AUTH", _):
                SetKeyword(name, AuthMethods.Aggregate(value, (list, method) => list.Replace(method.Libpq, method.Npgsql)));
                break;
            case ("CONNECT_TIMEOUT", ['-', ..]):
                _settings.Timeout = 0; // No timeout, which is what a negative value means in libpq.
                break;

            // These values are what Npgsql does anyway. For libpq too, the first three have no effect on systems that lack them.
            case ("KEEPALIVES_COUNT" or "TCP_USER_TIMEOUT" or "SSLCOMPRESSION", _):
            case ("REQUIRESSL" or "GSSDELEGATION", "0") or ("SSLSNI", "1") or ("SSLCERTMODE", "allow") or ("CLIENT_ENCODING", "auto"):
                break;
            default:
                SetKeyword(name, value, followsPassword);
                break;
        }
    }

    public NpgsqlConnectionStringBuilder ToSettings()
    {
        if (isLibpq && !_hasSslMode && Environment.GetEnvironmentVariable("PGSSLMODE") is { Length: > 0 } mode)
            SetKeyword("sslmode", mode);
        if (_fallbackName is not null && Environment.GetEnvironmentVariable("PGAPPNAME") is null)
            _settings.ApplicationName ??= _fallbackName;

        // For each host, whether it is a Unix socket. If all are, libpq uses no TLS, whatever sslmode says.
        var sockets = ResolveHosts().Select(host => host is ['/' or '@', ..]).ToList();
        CheckSeparators();
        ResolveSearchPath();
        ResolveKeepAlive(isPossible: !sockets.Contains(true));
        if (isLibpq && !sockets.Contains(false))
            _settings.SslMode = SslMode.Disable;
        else
            ResolveTls();
        return _settings;
    }

    private void SetKeyword(string name, string value, bool followsPassword = false)
    {
        var keyword = (NpgsqlNames.GetValueOrDefault(name) ?? name).Replace("_", "", StringComparison.Ordinal);
        if (!_settings.ContainsKey(keyword))
        {
            throw new FormatException(
                Unsupported().IsMatch(name) ? $"the keyword '{name}' is not supported with this value"
                : followsPassword ? "a keyword after the password is unknown, or the password needs quotes or percent-encoding"
                : HarmlessName().IsMatch(name) ? $"the keyword '{name}' is unknown"
                : "a keyword is unknown"
            );
        }

        try
        {
            var letters = keyword.Replace(" ", "", StringComparison.Ordinal).ToUpperInvariant();
            _hasSslMode |= letters == "SSLMODE" && value.Length > 0;
            if (value.Length == 0)
                _settings.Remove(keyword);
            else
                _settings[keyword] = letters == "SSLMODE" ? value.Replace("-", "", StringComparison.Ordinal) : value;
        }
        catch (ArgumentException)
        {
            throw new FormatException($"the value of '{name}' is invalid");
        }
    }

    private string[] ResolveHosts()
    {
        if (!string.IsNullOrEmpty(_addresses))
        {
            if (_settings is { Host: not null, SslMode: SslMode.VerifyFull })
                throw new FormatException("'hostaddr' is not supported together with 'host' and sslmode=verify-full");

            _settings.Host = _addresses;
        }

        if (!Hosts().IsMatch(_settings.Host ?? ""))
            throw new FormatException("the host or port is missing or invalid");

        var hosts = _settings.Host!.Split(',', StringSplitOptions.TrimEntries);
        var ports = Array.ConvertAll((_ports ?? "").Split(',', StringSplitOptions.TrimEntries), PortOf);
        if (ports is [{ } port])
            _settings.Port = port;
        else if (ports.Length > 1 && ports.Length != hosts.Length)
            throw new FormatException("it needs one port, or one port for each host");
        else if (ports.Length > 1)
            _settings.Host = string.Join(',', hosts.Zip(ports, WithPort));
        return hosts;

        static string WithPort(string host, int? port) =>
            port is null ? host
            : host is not ['[' or '/', ..] && host.Contains(':', StringComparison.Ordinal) ? $"[{host}]:{port}"
            : $"{host}:{port}";

        static int? PortOf(string text) =>
            text.Length == 0 ? null
            : ushort.TryParse(text, CultureInfo.InvariantCulture, out var port) && port > 0 ? port
            : throw new FormatException("the value of 'port' is invalid");
    }

    // A missing separator can make the password part of a name or path, which the errors of Npgsql and of the server would reveal.
    private void CheckSeparators()
    {
        if (MisplacedInName().IsMatch($"{_settings.Database} {_settings.Username}"))
            throw new FormatException("a separator is missing after the database or the user");

        foreach (var keyword in _settings.Keys.Where(keyword => !keyword.EndsWith("Password", StringComparison.Ordinal)))
        {
            if (_settings[keyword] is string value && MisplacedPassword().IsMatch(value))
                throw new FormatException("a separator is missing before the password");
        }
    }

    // Moves "-c search_path=..." from Options, which connection poolers reject, to SearchPath, which we apply in each transaction.
    private void ResolveSearchPath()
    {
        if (SearchPathOption().Matches(_settings.Options ?? "") is not [.., var last])
            return;

        _settings.SearchPath ??= Unescape(last.Groups["path"].Value);
        SetKeyword("options", SearchPathOption().Replace(_settings.Options!, "").Trim());
    }

    // Npgsql fails on TCP options for a Unix socket, and on an interval without a time. libpq uses the system's time, two hours.
    private void ResolveKeepAlive(bool isPossible)
    {
        if (_forbidsKeepAlive || !isPossible)
            Array.ForEach(["TcpKeepAlive", "TcpKeepAliveTime", "TcpKeepAliveInterval"], keyword => _settings.Remove(keyword));
        else if (_settings is { TcpKeepAliveInterval: > 0, TcpKeepAliveTime: 0 })
            _settings.TcpKeepAliveTime = 7_200;
    }

    // As in libpq, the root certificate can tighten the mode: "system" (Machine) means verify-full, and a file makes require verify-ca.
    private void ResolveTls()
    {
        var root = isLibpq ? RootCertificates.SourceOf(_settings) : _settings.RootCertificate;
        if (root == RootCertificates.Machine)
        {
            _settings.SslMode =
                !_hasSslMode || _settings.SslMode is SslMode.Require or SslMode.VerifyCA or SslMode.VerifyFull
                    ? SslMode.VerifyFull
                    : throw new FormatException("sslrootcert=system needs sslmode=verify-full");
        }
        else if (isLibpq && _settings.SslMode == SslMode.Require && File.Exists(root))
        {
            _settings.SslMode = SslMode.VerifyCA;
        }
    }

    // Names, IP addresses or sockets, each with an optional port.
    [GeneratedRegex(@"^(?>\s*(\[[\w:.%]+\]|[\da-f]*:[\da-f]*:[\da-f:.]*|/[^,=]+|@?[\w.-]+)(:\d{1,5})?\s*(,|$))+$", RegexOptions.IgnoreCase)]
    private static partial Regex Hosts();

    // The parameters of libpq that Npgsql lacks. Most of them restrict a connection, so they must not be ignored.
    [GeneratedRegex(
        @"^(ssl(crl|crldir|sni|certmode|keylogfile)?|(ssl_)?(min|max)_protocol_version|require(peer|ssl)|gss(lib|delegation)|keepalives"
            + @"|service|replication|oauth_(issuer|client_id|client_secret|scope)|scram_(client|server)_key)$"
    )]
    private static partial Regex Unsupported();

    // An unknown name that an error may quote. One that starts like "password" may contain it, if only the equals sign is missing.
    [GeneratedRegex(@"^(?!pass|pwd|psw)[\w ]{1,40}$", RegexOptions.IgnoreCase)]
    private static partial Regex HarmlessName();

    [GeneratedRegex("=|://")]
    private static partial Regex MisplacedInName();

    [GeneratedRegex(@"\b(password|pwd|psw)\s*=", RegexOptions.IgnoreCase)]
    private static partial Regex MisplacedPassword();

    [GeneratedRegex(@"(?<=^|\s)(-c\s*|--)search[_-]path=(?<path>(\\.|\S)*)")]
    private static partial Regex SearchPathOption();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escaped();
}
