using Microsoft.Extensions.Logging;

namespace AkkaKv.Protocol;

/// <summary>A named consumer, and the client through which one of its workers reaches the cluster.</summary>
internal sealed record FeedConsumer(IAkkaKvClient Client, string Name, string Prefix, AkkaKvFeedOptions Options, ILogger Logger)
{
    /// <summary>How often a worker reports and looks for free ranges during a lease.</summary>
    private const int RoundsPerLease = 5;

    private const int NameLimit = 64;

    /// <summary>The timestamp of the last warning about an outage; 0 for none.</summary>
    private long _warnedAt;

    public TimeProvider Time => Client.Options.TimeProvider;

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

    /// <summary>True for a failure that ends by itself, such as an outage.</summary>
    public static bool IsOutage(Exception error) =>
        error is AkkaKvTimeoutException or AkkaKvException { Failure: { IsTransient: true } or PreconditionFailed or IndexNotReady };

    /// <summary>Logs an outage once for each lease's duration, however many ranges notice it.</summary>
    public void WarnOfOutage(Exception error)
    {
        var last = Volatile.Read(ref _warnedAt);
        if (last != 0 && Time.GetElapsedTime(last) < Options.LeaseDuration) return;
        if (Interlocked.CompareExchange(ref _warnedAt, Time.GetTimestamp(), last) == last) Logger.ConsumerWaits(Name, error.Message);
    }

    /// <summary>Replaces the value of a strong key atomically. The function may run several times, and gets null for no value.</summary>
    public Task UpdateAsync(string key, Func<byte[]?, byte[]> update, CancellationToken cancellationToken) =>
        Client.UpdateAsync<byte[]>(key, update, cancellationToken);
}
