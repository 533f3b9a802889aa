using System.Data;
using System.Security.Authentication;
using Npgsql;

namespace PresenceTracker.PostgreSql;

/// <summary>Runs transactions on pooled connections, and replaces connections that no longer lead to the primary. Thread-safe.</summary>
internal sealed class PostgreSqlDatabase
{
    // A connection that a firewall has dropped gives no sign. With these timeouts it is replaced before a ban call gives up, after 5 s.
    private const int FirstReplySeconds = 2;
    private const int CancellationMilliseconds = 500;
    private const int ConnectSecondsPerHost = 3;

    private readonly NpgsqlDataSource _pool;
    private readonly NpgsqlDataSource _source;
    private readonly string? _searchPath;
    private readonly string? _certificateRequirements;
    private readonly bool _ownsPool;

    public PostgreSqlDatabase(NpgsqlDataSource source) => _pool = _source = source;

    public PostgreSqlDatabase(NpgsqlConnectionStringBuilder given)
    {
        (_ownsPool, _searchPath, _certificateRequirements) = (true, given.SearchPath, RootCertificates.RequirementsOf(given));
        var builder = new NpgsqlDataSourceBuilder(given.ConnectionString);
        var settings = builder.ConnectionStringBuilder;
        RootCertificates.Configure(builder);

        // Sessions have no state, so that they work behind a pooler.
        (settings.SearchPath, settings.NoResetOnClose) = (null, true);
        if (!settings.ShouldSerialize("Cancellation Timeout"))
            settings.CancellationTimeout = CancellationMilliseconds;

        var hasManyHosts = settings.Host!.Contains(',', StringComparison.Ordinal);

        // Npgsql accepts session attributes for a single host only in code. Of several hosts, the store needs the primary.
        var target = settings.TargetSessionAttributes ?? (hasManyHosts ? "prefer-primary" : null);
        settings.TargetSessionAttributes = null;
        if (target is null || (target == "any" && !hasManyHosts))
        {
            _pool = _source = builder.Build();
            return;
        }

        // This timeout also limits the query for a host's role, which Npgsql sends on an idle connection that may have been dropped.
        if (!settings.ShouldSerialize("Timeout"))
            settings.Timeout = ConnectSecondsPerHost;

        var hosts = builder.BuildMultiHost();
        var attributes = Enum.Parse<TargetSessionAttributes>(target.Replace("-", "", StringComparison.Ordinal), ignoreCase: true);
        (_pool, _source) = (hosts, hosts.WithTargetSession(attributes));
    }

    /// <param name="work">Runs a second time, in a new transaction, after a transient error or if the server has become read-only.</param>
    public async Task<T> RunAsync<T>(Func<PostgreSqlTransaction, Task<T>> work, CancellationToken cancellationToken)
    {
        try
        {
            var connection = await OpenAsync(cancellationToken).ConfigureAwait(false);
            await using (connection.ConfigureAwait(false))
            {
                try
                {
                    return await RunAsync(connection, FirstReplySeconds, work, cancellationToken).ConfigureAwait(false);
                }
                catch (NpgsqlException error) when (error.IsTransient || error.SqlState == PostgresErrorCodes.ReadOnlySqlTransaction)
                {
                    // If this connection is broken or read-only, so are the other pooled ones. New ones look up the server's name again.
                    if (!error.IsTransient || connection.State != ConnectionState.Open)
                        _pool.Clear();
                    ForgetRoles();
                }
            }

            var replacement = await _source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
            await using var replacementLifetime = replacement.ConfigureAwait(false);
            return await RunAsync(replacement, replacement.CommandTimeout, work, cancellationToken).ConfigureAwait(false);
        }
        catch (NpgsqlException error) when (error is not PostgresException)
        {
            ForgetRoles();
            throw new NpgsqlException(CauseOf(error), error);
        }
    }

    public void Close()
    {
        if (_ownsPool)
            _pool.Clear();
    }

    private async ValueTask<NpgsqlConnection> OpenAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await _source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (NpgsqlException error) when (error is not PostgresException && _pool is NpgsqlMultiHostDataSource)
        {
            // The query for the role may have failed on a dropped connection.
            _pool.Clear();
            ForgetRoles();
            return await _source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<T> RunAsync<T>(
        NpgsqlConnection connection,
        int firstReplySeconds,
        Func<PostgreSqlTransaction, Task<T>> work,
        CancellationToken cancellationToken
    )
    {
        var transaction = await connection.BeginTransactionAsync(cancellationToken).ConfigureAwait(false);
        await using var transactionLifetime = transaction.ConfigureAwait(false);
        var commands = new PostgreSqlTransaction(connection, cancellationToken);
        await commands.ConfigureAsync(_searchPath, firstReplySeconds).ConfigureAwait(false);
        var result = await work(commands).ConfigureAwait(false);
        await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
        return result;
    }

    // Npgsql remembers for 10 s which hosts are down, and which are standbys.
    private void ForgetRoles() => (_pool as NpgsqlMultiHostDataSource)?.ClearDatabaseStates();

    // The node logs only the message, and Npgsql leaves the cause to inner exceptions.
    private string CauseOf(Exception error) =>
        error switch
        {
            AggregateException ofHosts => string.Join("; ", ofHosts.InnerExceptions.Select(CauseOf).Distinct()),
            { InnerException: AggregateException ofHosts } => CauseOf(ofHosts),
            { InnerException: { } inner } => $"{error.Message.TrimEnd('.')}: {CauseOf(inner)}",
            AuthenticationException => $"{error.Message} {_certificateRequirements}".TrimEnd(),
            { Message: "No suitable host was found." } => "No host is reachable and matches target_session_attrs. Check for a standby.",
            _ => error.Message,
        };
}
