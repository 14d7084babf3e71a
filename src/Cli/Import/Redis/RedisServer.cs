using System.Globalization;
using System.Security.Authentication;
using System.Text.RegularExpressions;
using StackExchange.Redis;

namespace AkkaKv.Cli;

/// <summary>A read-only connection to a standalone Redis server. It reports errors with the password removed.</summary>
internal sealed class RedisServer : IAsyncDisposable
{
    private const int PageKeys = 500;

    private static readonly TimeSpan ConnectLimit = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan CommandLimit = TimeSpan.FromSeconds(60);

    /// <summary>The client refuses to send any other command, so it cannot change the source or discover other servers.</summary>
    private static readonly HashSet<string> AllowedCommands =
    [
        "AUTH", "ECHO", "PING", "QUIT", "SELECT", "INFO", "SCAN", "MULTI", "EXEC", "DISCARD",
        "TYPE", "PTTL", "STRLEN", "GETRANGE", "HKEYS", "HLEN", "HSTRLEN", "HGETALL", "HPTTL", "MEMORY",
        "LRANGE", "SSCAN", "HSCAN", "ZSCAN", "XRANGE", "XINFO", "XPENDING",
    ];

    private readonly RedisAddress _address;
    private ConnectionMultiplexer? _connection;
    private string? _runId;

    private RedisServer(RedisAddress address) => _address = address;

    /// <summary>The number of keys in each database that has any, when the connection was opened.</summary>
    public SortedDictionary<int, long> KeyCounts { get; } = [];

    /// <param name="address">The server.</param>
    /// <param name="certificates">The trusted CAs and the client certificate, for TLS.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <exception cref="CliException">The connection failed, or the server is not standalone.</exception>
    public static async Task<RedisServer> ConnectAsync(RedisAddress address, Access certificates, CancellationToken cancellationToken)
    {
        var server = new RedisServer(address);
        try
        {
            server._connection = await server.RunAsync(
                () => ConnectionMultiplexer.ConnectAsync(OptionsOf(address, certificates)), "connect to", cancellationToken);
            server.Inspect(await server.InfoAsync(cancellationToken));
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    public IDatabase Database(int number) => _connection!.GetDatabase(number);

    /// <summary>Returns a page of keys and the next cursor, which is 0 after the last page.</summary>
    public Task<(ulong Cursor, byte[][] Keys)> ScanAsync(int database, ulong cursor, CancellationToken cancellationToken) => RunAsync(
        async () =>
        {
            // The client ignores the errors of its own SELECT, and would read another database.
            if (database != 0)
                await Database(database).ExecuteAsync("SELECT", database);
            var page = await Database(database).ExecuteAsync("SCAN", cursor, "COUNT", PageKeys);
            return ((ulong)page[0], (byte[][])page[1]!);
        },
        $"scan database {database} of",
        cancellationToken);

    /// <summary>The client reconnects by itself, but a cursor is meaningless to another server process, which would omit keys.</summary>
    /// <exception cref="CliException">The server has restarted or has been replaced since the connection was opened.</exception>
    public async Task CheckSameProcessAsync(CancellationToken cancellationToken)
    {
        if ((await InfoAsync(cancellationToken)).GetValueOrDefault("run_id") != _runId)
            throw Failure($"Redis at {_address} restarted or failed over, so keys may have been missed.", "Run the import again.");
    }

    /// <summary>Runs commands, and converts the client's errors.</summary>
    /// <param name="commands">Sends the commands.</param>
    /// <param name="action">Completes "Cannot ... Redis".</param>
    /// <param name="cancellationToken">Stops waiting for the replies.</param>
    public async Task<T> RunAsync<T>(Func<Task<T>> commands, string action, CancellationToken cancellationToken)
    {
        try
        {
            return await commands().WaitAsync(cancellationToken);
        }
        catch (Exception exception) when (exception is RedisException or RedisCommandException or TimeoutException)
        {
            throw Failure($"Cannot {action} Redis at {_address}: {ReasonOf(exception)}", NextStepOf(exception));
        }
    }

    public ValueTask DisposeAsync() => _connection?.DisposeAsync() ?? ValueTask.CompletedTask;

    private static ConfigurationOptions OptionsOf(RedisAddress address, Access certificates) => new()
    {
        EndPoints = { { address.Host, address.Port } },
        Tunnel = new ReachableAddress(ConnectLimit),
        User = address.User,
        Password = address.Password,
        Ssl = address.UsesTls,
        SslHost = address.UsesTls ? address.Host : null,
        SslClientAuthenticationOptions = host =>
        {
            var tls = certificates.ToTls();
            tls.TargetHost = host;
            return tls;
        },
        CommandMap = CommandMap.Create(AllowedCommands, available: true),
        Protocol = RedisProtocol.Resp2,
        // The client classifies INFO as an administrative command.
        AllowAdmin = true,
        TieBreaker = "",
        ConfigurationChannel = "",
        AbortOnConnectFail = true,
        ConnectRetry = 1,
        ConnectTimeout = (int)ConnectLimit.TotalMilliseconds,
        AsyncTimeout = (int)CommandLimit.TotalMilliseconds,
        IncludeDetailInExceptions = false,
    };

    private Task<Dictionary<string, string>> InfoAsync(CancellationToken cancellationToken) => RunAsync(
        async () => ((string?)await Database(0).ExecuteAsync("INFO") ?? "").Split('\n', StringSplitOptions.TrimEntries)
            .Select(line => line.Split(':', 2)).Where(field => field.Length == 2)
            .DistinctBy(field => field[0]).ToDictionary(field => field[0], field => field[1]),
        "run INFO on",
        cancellationToken);

    private void Inspect(Dictionary<string, string> info)
    {
        var mode = info.GetValueOrDefault("redis_mode") ?? info.GetValueOrDefault("server_mode");
        if (mode == "cluster" || info.GetValueOrDefault("cluster_enabled") == "1")
        {
            throw Failure(
                $"Redis at {_address} is in cluster mode, which is not supported. Nothing was imported.",
                "Load the RDB file of each primary into a standalone server, and import from that server.");
        }

        if (mode == "sentinel")
            throw Failure($"{_address} is a Redis Sentinel, which has no keys.", "Use the address of the primary.");
        if (info.GetValueOrDefault("loading") == "1" || info.GetValueOrDefault("master_link_status") == "down")
        {
            throw Failure(
                $"Redis at {_address} is loading its data or is not in sync with its primary.", "Try again later, or use the primary.");
        }

        _runId = info.GetValueOrDefault("run_id");
        foreach (var (name, value) in info)
        {
            // For example, db0:keys=3,expires=1,avg_ttl=0
            if (name is ['d', 'b', .. var number] && int.TryParse(number, CultureInfo.InvariantCulture, out var database)
                && value.Split('=', ',') is ["keys", var count, ..] && long.TryParse(count, CultureInfo.InvariantCulture, out var keys))
                KeyCounts[database] = keys;
        }
    }

    private string ReasonOf(Exception exception)
    {
        // Without a cause, the client's message only explains how to change its options in code.
        if (exception is RedisConnectionException { FailureType: ConnectionFailureType.UnableToConnect, InnerException: null })
            return "the connection failed or timed out.";
        var reason = exception.GetBaseException().Message;
        // Mask whole words only. Masking part of a longer word would give the password away.
        return _address.Password is { } password ? Regex.Replace(reason, $@"(?<!\w){Regex.Escape(password)}(?!\w)", "***") : reason;
    }

    private static string? NextStepOf(Exception exception) => exception switch
    {
        _ when exception.GetBaseException() is AuthenticationException => "Check --redis-ca, --redis-cert and the host name in the URL.",
        RedisConnectionException { FailureType: ConnectionFailureType.AuthenticationFailure } => "Check the user and the password.",
        RedisConnectionException => "Check that the server is running, its address, and whether it expects redis:// or rediss://.",
        RedisServerException when exception.Message.StartsWith("EXECABORT", StringComparison.Ordinal) =>
            "Check the user's rights. Older servers also refuse transactions while their memory use exceeds maxmemory.",
        _ => null,
    };

    private static CliException Failure(string message, string? nextStep) => new(ExitCode.Failed, message, nextStep, "Redis");
}
