using Microsoft.Extensions.Logging;

namespace AkkaKv.Protocol;

/// <summary>A named consumer, and the client through which one of its workers reaches the cluster.</summary>
/// <remarks>
/// The consumer's code continues on the synchronization context on which it was started, and uses no thread pool directly.
/// <see cref="AkkaKvFeedProcessor{T}"/> starts it without a context, and the simulation with one that runs it from a seed.
/// </remarks>
internal sealed record FeedConsumer(IAkkaKvClient Client, string Name, string Prefix, AkkaKvFeedOptions Options, ILogger Logger)
{
    /// <summary>Waits for a task, whatever its outcome.</summary>
    public const ConfigureAwaitOptions IgnoreFailure =
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    /// <summary>How often a worker reports and looks for free ranges during a lease.</summary>
    private const int RoundsPerLease = 5;

    private const int NameLimit = 64;

    /// <summary>The timestamp of the last warning about an outage; 0 for none.</summary>
    private long _warnedAt;

    public IFeedPort Port { get; init; } = new ClientFeedPort(Client);

    public TimeProvider Time => Client.Options.TimeProvider;

    public long UnixSeconds => Time.GetUtcNow().ToUnixTimeSeconds();

    public TimeSpan RoundInterval => Options.LeaseDuration / RoundsPerLease;

    public static void Validate(string name, string prefix, AkkaKvFeedOptions options)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(prefix);
        if (name.Length is 0 or > NameLimit || !name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_'))
            throw new ArgumentException($"A consumer's name has 1 to {NameLimit} ASCII letters, digits, '.', '-' and '_'.", nameof(name));
        if (options.Ranges is < 1 or > KeyPart.MaximumCount)
            throw new ArgumentException($"Ranges must be from 1 to {KeyPart.MaximumCount}.", nameof(options));
        if (options.LeaseDuration < TimeSpan.FromSeconds(1) || options.LeaseDuration > TimeSpan.FromHours(1))
            throw new ArgumentException("LeaseDuration must be from 1 second to 1 hour.", nameof(options));
    }

    /// <summary>Logs an outage once for each lease's duration, however many ranges notice it.</summary>
    public void WarnOfOutage(Exception error)
    {
        var last = Volatile.Read(ref _warnedAt);
        if (last != 0 && Time.GetElapsedTime(last) < Options.LeaseDuration) return;
        if (Interlocked.CompareExchange(ref _warnedAt, Time.GetTimestamp(), last) == last) Logger.ConsumerWaits(Name, error.Message);
    }

    /// <summary>Runs an action. Returns false, and logs the cause, if an outage has prevented it.</summary>
    public async Task<bool> TryAsync(Func<Task> action)
    {
        try
        {
            await action();
            return true;
        }
        catch (Exception e) when (IsOutage(e))
        {
            WarnOfOutage(e);
            return false;
        }
    }

    /// <summary>The request for the changes of a range, from now on.</summary>
    public WatchKeys WatchOf(int range) => new(Prefix) { IsPrefix = true, Part = new KeyPart(range, Options.Ranges) };

    public Guid NewId()
    {
        Span<byte> bytes = stackalloc byte[16];
        Port.Random.NextBytes(bytes);
        return new Guid(bytes);
    }

    /// <summary>True for a failure that ends by itself, such as an outage.</summary>
    private static bool IsOutage(Exception error) =>
        error is AkkaKvTimeoutException or AkkaKvException { Failure: { IsTransient: true } or PreconditionFailed or IndexNotReady };
}
