using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Numbers that many clients change at once. The nodes count, so no change is lost and none counts twice.</summary>
public static class AkkaKvCounterExtensions
{
    extension(IAkkaKvClient client)
    {
        /// <summary>Adds to the number of a key, and returns the sum. A key without a value counts as 0.</summary>
        /// <param name="key">The key. It must be strong: <c>akkakv cluster rule PREFIX strong</c>.</param>
        /// <param name="by">What is added; may be negative.</param>
        /// <param name="cancellationToken">Ends the wait, not the request.</param>
        /// <exception cref="AkkaKvException">
        /// Nothing was added: the key is not strong, its value is no whole number of 64 bits, or the sum would be none. After an
        /// <see cref="AkkaKvTimeoutException"/> nobody knows.
        /// </exception>
        public async Task<long> AddAsync(string key, long by = 1, CancellationToken cancellationToken = default)
        {
            var add = new Add(KeyText.ToBytes(key), by);
            return ((Added)await RequestMaker.AskAsync(client, add, cancellationToken).ConfigureAwait(false)).Number;
        }
    }
}
