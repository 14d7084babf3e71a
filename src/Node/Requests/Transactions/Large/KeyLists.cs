using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Holds the names of a transaction's keys in hidden keys, if they do not fit in its <see cref="Decision"/>.</summary>
/// <remarks>
/// The lists are staged like any other write, so an abort leaves none behind. The decision names only the lists. A list is deleted once its
/// keys are resolved, and the decision stays until all of its lists are deleted.
/// </remarks>
internal static class KeyLists
{
    private const int NameOverheadBytes = 3;

    private static readonly byte[] _prefix = [.. TransactionKeys.Prefix, .. "keys/"u8];

    public static bool Contains(ReadOnlyMemory<byte> key) => key.Span.StartsWith(_prefix);

    public static long BytesOf(ReadOnlyMemory<byte> key) => key.Length + NameOverheadBytes;

    /// <summary>Lazily creates the key and the value of each list. The lists have the same owners as their decision key.</summary>
    public static IEnumerable<(byte[] Key, StoredValue Value)> Of(
        AttemptId attempt, IEnumerable<ReadOnlyMemory<byte>> keys, int listBytes, OwnerSets sets)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"{attempt.Decision:N}/{attempt.Number}/");
        byte[] prefix = [.. _prefix, .. Encoding.ASCII.GetBytes(name)];
        var wanted = sets.Of(TransactionKeys.Decision(attempt.Decision));
        var number = -1L;
        foreach (var names in Slices.Split(keys, BytesOf, listBytes, keyLimit: () => int.MaxValue))
        {
            number = KeySearch.FindNumber(prefix, number + 1, token => sets.Of(token) == wanted);
            yield return (KeySearch.Numbered(prefix, number), new StoredValue(new Decision(attempt.Number, names).Encode()));
        }
    }

    /// <summary>Deletes a list. The list and all of its keys must have been resolved.</summary>
    public static async ValueTask<bool> TryDeleteAsync(StepSender steps, ReadOnlyMemory<byte> list, long deadline) =>
        await steps.SendAsync(new Delete(list), deadline).ConfigureAwait(false) is not RequestFailure;
}
