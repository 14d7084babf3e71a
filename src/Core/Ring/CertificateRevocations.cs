using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>For each user name, the time before which its client certificates are invalid. Times are Unix milliseconds.</summary>
/// <param name="ByUser">The times of current and removed users. An entry outlives its user, so that the name can be reused safely.</param>
/// <param name="Forgotten">
/// The latest time among the entries that were dropped to bound the list; 0 if none was. It applies to every user that is added later.
/// </param>
internal sealed record CertificateRevocations(ImmutableSortedDictionary<string, long> ByUser, long Forgotten)
{
    public const int MaximumRemovedUsers = 1_000;

    public static CertificateRevocations None { get; } = new(ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal), 0);

    public bool IsEmpty => ByUser.IsEmpty && Forgotten == 0;

    /// <summary>The certificates of this name that were issued before the result are revoked; 0 if none is.</summary>
    public long Of(string name) => ByUser.GetValueOrDefault(name);

    /// <summary>Revokes a name's certificates that were issued before a time. An earlier time than the recorded one is ignored.</summary>
    public CertificateRevocations With(string name, long issuedBefore) =>
        issuedBefore > Of(name) ? this with { ByUser = ByUser.SetItem(name, issuedBefore) } : this;

    /// <summary>Folds the oldest entries of removed users into <see cref="Forgotten"/>, if there are too many.</summary>
    public CertificateRevocations Bounded(IEnumerable<AccessUser> current)
    {
        var removed = ByUser.RemoveRange(current.Select(user => user.Name));
        var excess = removed.OrderByDescending(entry => entry.Value).Skip(MaximumRemovedUsers).ToList();
        return excess.Count == 0 ? this : new(ByUser.RemoveRange(excess.Select(entry => entry.Key)), Math.Max(Forgotten, excess[0].Value));
    }
}
