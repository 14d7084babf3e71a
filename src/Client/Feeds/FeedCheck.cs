using System.Diagnostics;

namespace AkkaKv.Protocol;

/// <summary>Checks that a feed covers a consumer's prefix, and that the consumer's keys are strong.</summary>
/// <remarks>It waits in real time, so that a test with a fake clock gets its result too.</remarks>
internal static class FeedCheck
{
    /// <summary>A feed that was just declared may not have reached the node that responds.</summary>
    private const int MaximumMisses = 6;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SuggestedRetention = TimeSpan.FromHours(24);

    /// <summary>Lets an embedded node begin to serve, and a new rule take effect.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(10);

    /// <exception cref="AkkaKvDeclarationException">The feed or the rule is missing.</exception>
    /// <exception cref="AkkaKvException">The cluster is not ready, or has rejected the login.</exception>
    public static async Task RunAsync(FeedConsumer consumer, CancellationToken cancellationToken)
    {
        var check = new Declare([new FeedDeclaration(consumer.Prefix, Feed.MinimumRetention, LimitBytes: null)], IsCheckOnly: true);
        var started = Stopwatch.GetTimestamp();
        var misses = 0;
        while (true)
        {
            var reply = await consumer.Client.SendAsync(check, cancellationToken);
            if (reply is Declared { Unmet.IsEmpty: true }) return;
            if (reply is Declared { Unmet: var unmet } && unmet.Any(item => item.State != DeclarationState.Pending))
            {
                misses++;
                if (misses == MaximumMisses) throw new AkkaKvDeclarationException([.. unmet.Select(item => WithAdvice(item, consumer))]);
            }
            else
            {
                var failure = reply as RequestFailure ?? new NotReady($"the rule for '{ConsumerKeys.Prefix}' is not in effect yet");
                var isOverdue = Stopwatch.GetElapsedTime(started) >= LongestWait;
                if (isOverdue || !failure.IsTransient) throw RequestBuilder.ExceptionOf(failure, request: null);
            }

            await Task.Delay(Interval, cancellationToken);
        }
    }

    private static UnmetDeclaration WithAdvice(UnmetDeclaration unmet, FeedConsumer consumer)
    {
        if (unmet.Declaration is not FeedDeclaration feed) return unmet;
        var reason = $"The consumer '{consumer.Name}' needs it, so that it misses no change. You can add it with AkkaKvDeclarations.Feed.";
        return unmet with { Declaration = feed with { Retention = SuggestedRetention }, Reason = reason };
    }
}
