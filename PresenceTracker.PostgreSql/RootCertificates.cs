using System.Security.Cryptography.X509Certificates;
using Npgsql;

namespace PresenceTracker.PostgreSql;

/// <summary>The certificate authorities against which the server's certificate is checked.</summary>
internal static class RootCertificates
{
    /// <summary>libpq's name for the authorities that the machine trusts.</summary>
    public const string Machine = "system";

    /// <returns>The file that libpq and Npgsql would use, <see cref="Machine"/>, or null if there is none.</returns>
    public static string? SourceOf(NpgsqlConnectionStringBuilder settings)
    {
        var home = Environment.GetEnvironmentVariable(OperatingSystem.IsWindows() ? "APPDATA" : "HOME");
        var file = home is null ? null : Path.Combine(home, OperatingSystem.IsWindows() ? "postgresql" : ".postgresql", "root.crt");
        return settings.RootCertificate ?? Environment.GetEnvironmentVariable("PGSSLROOTCERT") ?? (File.Exists(file) ? file : null);
    }

    /// <summary>Makes <see cref="Machine"/> work. Npgsql reads it as a file name, and trusts the machine only if no file is set.</summary>
    public static void Configure(NpgsqlDataSourceBuilder builder)
    {
        if (SourceOf(builder.ConnectionStringBuilder) != Machine)
            return;

        builder.ConnectionStringBuilder.RootCertificate = null; // Npgsql may now fall back to PGSSLROOTCERT or root.crt.
        if (SourceOf(builder.ConnectionStringBuilder) is not null)
            builder.UseRootCertificatesCallback(ReadMachineAuthorities);
    }

    /// <summary>Describes what a certificate must satisfy. Npgsql does not report which condition has failed.</summary>
    /// <returns>Null if the certificate is not checked.</returns>
    public static string? RequirementsOf(NpgsqlConnectionStringBuilder settings)
    {
        var authority = SourceOf(settings) is { } file and not Machine ? $"in {file}" : "that this machine trusts";
        var name = settings.SslMode == SslMode.VerifyFull ? $", and name the host {settings.Host}" : "";
        return settings.SslMode is SslMode.VerifyCA or SslMode.VerifyFull
            ? $"It must be unexpired and issued by a certificate authority {authority}{name}. Set sslrootcert to the authority's file."
            : null;
    }

    private static X509Certificate2Collection ReadMachineAuthorities()
    {
        using var store = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        return store.Certificates;
    }
}
