using System.Globalization;

namespace AkkaKv.Protocol;

/// <summary>
/// The part of a record that a writer knows: what its write superseded, and the write itself. The tokens in the response to a write
/// describe this, so that a client that reuses them cannot replace a version that it has never read.
/// </summary>
/// <param name="Vector">The vector of the writer's context.</param>
/// <param name="OwnDot">The write's dot, if the vector cannot include it (see <see cref="CausalContext.OwnDot"/>).</param>
/// <param name="ETag">Matches the key only if the write is its only version.</param>
/// <param name="Siblings">The number of versions that a read returns, if there are several; otherwise 0.</param>
internal readonly record struct WriterView(VersionVector Vector, Dot OwnDot, string ETag, int Siblings)
{
    /// <summary>Creates the view of a record that a write has been applied to.</summary>
    /// <param name="record">The record.</param>
    /// <param name="policy">The key's conflict policy.</param>
    /// <param name="written">The write, with its latest known dot, and with its writer's context as its past.</param>
    public static WriterView Of(Record record, ConflictPolicy policy, Sibling written)
    {
        var visible = record.Resolve(policy);
        if (visible.Versions is [var only] && only.IsSameWriteAs(written))
            return new WriterView(record.Vector, default, Text(visible.VersionsHash()), 0);

        // A retry may find that its write has already been superseded.
        var own = record.Siblings.LastOrDefault(written.IsSameWriteAs);
        var dot = own?.Dot ?? record.SupersededCopies.Where(copy => copy.WriteId.IsSameWriteAs(written.WriteId))
            .Select(copy => copy.Dot).LastOrDefault(written.Dot);
        var siblings = visible.Versions.Length > 1 ? visible.Versions.Length : 0;
        return new WriterView((own ?? written).Past, dot, Text(RecordHasher.VersionsHash(dot)), siblings);
    }

    public CausalContext ContextFor(Token key, ulong purgeNumber) => new(Vector, key, purgeNumber) { OwnDot = OwnDot };

    /// <summary>
    /// The version as text. A dot that does not directly follow the vector is appended, as in <c>[n1,1]+[n1,3]</c>, because <c>[n1,3]</c>
    /// would also match a key that still holds <c>[n1,2]</c>.
    /// </summary>
    public string Version(Func<VersionVector, string> print) => OwnDot.Counter <= Vector.CounterOf(OwnDot.Actor) + 1
        ? print(Vector.With(OwnDot))
        : $"{print(Vector)}+{print(VersionVector.Empty.With(OwnDot))}";

    private static string Text(ulong hash) => hash.ToString("x16", CultureInfo.InvariantCulture);
}
