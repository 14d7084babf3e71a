namespace AkkaKv.Node;

/// <summary>The condition of one key index, or of all key indexes of a node.</summary>
/// <param name="Progress">The fraction of the rows that have been indexed; 1 if the index can serve listings.</param>
/// <param name="BuildReason">Why the index is being built, as a clause; null if it is complete or an earlier run started the build.</param>
/// <param name="Failure">The message of the error that stopped the index's maintenance; null if there is none.</param>
internal sealed record KeyIndexStatus(double Progress, string? BuildReason, string? Failure)
{
    public bool IsComplete => Progress >= 1;

    public static KeyIndexStatus Of(IEnumerable<KeyIndex> indexes)
    {
        var all = indexes.Select(index => index.Status).ToList();
        return new KeyIndexStatus(
            all.Average(status => status.Progress),
            all.Select(status => status.BuildReason).FirstOrDefault(reason => reason is not null),
            all.Select(status => status.Failure).FirstOrDefault(failure => failure is not null));
    }

    /// <summary>Describes an index that has failed or is incomplete, as the predicate of a sentence.</summary>
    public string Describe() => Failure is not null
        ? $"has failed: {Failure.TrimEnd('.')}"
        : FormattableString.Invariant($"is being built ({Math.Min(99, (int)(100 * Progress))}% done)");
}
