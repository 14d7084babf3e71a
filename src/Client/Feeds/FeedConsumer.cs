using Microsoft.Extensions.Logging;

namespace AkkaKv.Protocol;

/// <summary>A named consumer, and the client through which one of its workers reaches the cluster.</summary>
internal sealed record FeedConsumer(IAkkaKvClient Client, string Name, string Prefix, AkkaKvFeedOptions Options, ILogger Logger)
{
    private const int NameLimit = 64;

    public TimeProvider Time => Client.Options.TimeProvider;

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

    /// <summary>Replaces the value of a strong key atomically. The function may run several times, and gets null for no value.</summary>
    public Task UpdateAsync(string key, Func<byte[]?, byte[]> update, CancellationToken cancellationToken) =>
        Client.UpdateAsync<byte[]>(key, update, cancellationToken);
}
