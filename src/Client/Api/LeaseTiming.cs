namespace AkkaKv;

/// <summary>When a holder renews its lease, and when it considers the lease lost.</summary>
/// <param name="Duration">How long the cluster honors the lease after each renewal.</param>
/// <param name="RenewalInterval">The time between renewals.</param>
/// <param name="Margin">How long before the end of the duration the holder gives up, so that it has time to stop its work.</param>
internal readonly record struct LeaseTiming(TimeSpan Duration, TimeSpan RenewalInterval, TimeSpan Margin)
{
    /// <summary>A grant that takes longer is renewed before use, so that a new holder keeps its lease for at least the margin.</summary>
    public TimeSpan LongestResponse => Duration - Margin - Margin;

    /// <summary>Three renewals per duration, so that one lost request does not end the lease, and no margin.</summary>
    public static LeaseTiming Of(TimeSpan duration) => new(duration, duration / 3, TimeSpan.Zero);
}
