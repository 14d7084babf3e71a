using System.Text;

namespace AkkaKv.Protocol;

/// <summary>Replaces a row that a repair has read and corrected.</summary>
internal static class RowRewrite
{
    /// <exception cref="JournalInUseException">The key is strong, and has been written since the read.</exception>
    public static async Task PutAsync(
        PersistenceRequests requests, byte[] key, JournalRow row, ReadOnlyMemory<byte> context, PersistenceOperation operation)
    {
        if (!await requests.PutAsync(key, row.Encode(), context, operation).ConfigureAwait(false))
            throw new JournalInUseException(Encoding.UTF8.GetString(key));
    }
}
