using System.Net;
using AkkaKv.Protocol;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaKv.Node;

/// <summary>Logs admin actions, logins, deletions and denials, and counts the failures. Thread-safe.</summary>
/// <remarks>
/// Each kind of event has its own rate limit, so a flood of denials cannot hide an admin action. The next line of a kind reports how many
/// were suppressed. Policy changes are never suppressed. Callers must pass client text through <see cref="AuditText"/>.
/// </remarks>
internal sealed class AuditLog(NodeMeters meters, TimeProvider time)
{
    public const string Category = "AkkaKv.Audit";

    private readonly Channel _actions = new("admin", LogLevel.Information, new TokenBucket(200, 100));
    private readonly Channel _transfers = new("transfer", LogLevel.Information, new TokenBucket(1, 60_000));
    private readonly Channel _denials = new("denied", LogLevel.Warning, new TokenBucket(50, 1_000));
    private readonly Channel _failedLogins = new("login-failed", LogLevel.Warning, new TokenBucket(50, 1_000));
    private readonly Channel _policyChanges = new("policy", LogLevel.Information, limit: null);
    private readonly Channel _logins = new("login", LogLevel.Information, new TokenBucket(200, 100));
    private readonly Channel _deletions = new("delete", LogLevel.Information, new TokenBucket(200, 100));
    private readonly Channel _prefixDeletions = new("delete", LogLevel.Information, new TokenBucket(200, 100));
    private readonly ClientSampler _loginSampler = new(TimeSpan.FromHours(1));
    private readonly ClientSampler _deletionSampler = new(TimeSpan.FromMinutes(1));

    /// <summary>The host's logger, which is available only after the node has been opened.</summary>
    public ILogger Logger { get; set; } = NullLogger.Instance;

    public void AdminAction(Caller caller, IPAddress? source, string action) => Write(_actions, caller, source, action);

    /// <summary>One of the many requests that carry the data of a backup or restore.</summary>
    public void Transfer(Caller caller, IPAddress? source, string action) => Write(_transfers, caller, source, action);

    public void PolicyChanged(Caller caller, IPAddress? source, string change) => Write(_policyChanges, caller, source, change);

    /// <summary>Sampled, because a client may log in for every request.</summary>
    public void LoggedIn(Caller user, IPAddress? source, LoginMethod method)
    {
        var detail = method switch
        {
            LoginMethod.OldPassword => "ok old-password",
            LoginMethod.Certificate => "ok certificate",
            _ => "ok",
        };
        if (_loginSampler.Admit(user, source, Monotonic.Milliseconds(time), detail) is { } skipped)
            Write(_logins, user, source, detail, skipped);
    }

    /// <summary>An allowed request to delete a key. Sampled, because clients delete a prefix one key at a time.</summary>
    public void Deleting(Caller caller, IPAddress? source, ReadOnlySpan<byte> key)
    {
        if (_deletionSampler.Admit(caller, source, Monotonic.Milliseconds(time)) is { } skipped)
            Write(_deletions, caller, source, $"key {AuditText.Quote(key)}", skipped);
    }

    /// <summary>An allowed request to delete all keys with a prefix.</summary>
    public void DeletingPrefix(Caller caller, IPAddress? source, ReadOnlySpan<byte> prefix) =>
        Write(_prefixDeletions, caller, source, $"prefix {AuditText.Quote(prefix)}");

    /// <summary>One of the many requests with which a client deletes a prefix key by key. Sampled for each prefix.</summary>
    public void DeletingInPrefix(Caller caller, IPAddress? source, ReadOnlySpan<byte> prefix)
    {
        var detail = $"prefix {AuditText.Quote(prefix)}";
        if (_deletionSampler.Admit(caller, source, Monotonic.Milliseconds(time), detail) is { } skipped)
            Write(_prefixDeletions, caller, source, detail, skipped);
    }

    public void Denied(Caller caller, IPAddress? source, string action)
    {
        meters.AccessDenials.Add(1);
        Write(_denials, caller, source, action);
    }

    /// <param name="user">Null for an unknown user, whose name is not logged because it may be a misplaced password.</param>
    /// <param name="source">The client's address.</param>
    /// <param name="failure">The response to the client.</param>
    public void LoginFailed(Caller? user, IPAddress? source, RequestFailure failure)
    {
        var reason = failure is TooManyLogins ? "rate-limited" : user is null ? "unknown-user" : "wrong-password";
        meters.FailedLogins.Add(1, new KeyValuePair<string, object?>("reason", failure is TooManyLogins ? reason : "rejected"));
        Write(_failedLogins, user ?? Caller.Anonymous, source, reason);
    }

    /// <summary>A trusted CA has signed the certificate, so its user name is logged even if there is no such user.</summary>
    public void CertificateRejected(ClientCertificate certificate, string reason, IPAddress? source)
    {
        meters.FailedLogins.Add(1, new KeyValuePair<string, object?>("reason", "rejected"));
        Write(_failedLogins, Caller.Anonymous, source, $"{reason} certificate {AuditText.Quote(certificate.User)}");
    }

    private void Write(Channel channel, Caller caller, IPAddress? source, string detail, long skipped = 0)
    {
        if (channel.Admit(Monotonic.Milliseconds(time)) is not { } suppressed)
        {
            if (channel != _transfers) meters.AuditSuppressed.Add(1);
            return;
        }

        if (!Logger.IsEnabled(channel.Level)) return;
        var address = source is { IsIPv4MappedToIPv6: true } ? source.MapToIPv4() : source;
        Logger.Log(
            channel.Level, "{Event} caller={Caller} source={Source} suppressed={Suppressed} {Detail}",
            channel.Name, caller.ToString(), address?.ToString() ?? "unknown", suppressed + skipped, detail);
    }

    private sealed class Channel(string name, LogLevel level, TokenBucket? limit)
    {
        private readonly Lock _gate = new();
        private double _fullAt;
        private long _suppressed;

        public string Name => name;

        public LogLevel Level => level;

        /// <summary>Returns the number of events suppressed since the last line, or null if this one is suppressed too.</summary>
        public long? Admit(long now)
        {
            lock (_gate)
            {
                if (limit?.TryTake(ref _fullAt, now) != false) return Interlocked.Exchange(ref _suppressed, 0);
                _suppressed++;
                return null;
            }
        }
    }
}
