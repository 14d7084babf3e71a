using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>Divides one limit among all consumers of request memory on a node. Thread-safe.</summary>
/// <remarks>
/// <para>Each consumer charges a <see cref="MemoryAccount"/>, and decides itself whether a request without room waits or fails. A request
/// often holds several accounts at once, such as its input, the values that it has read, and its reply. Three rules keep that safe:</para>
/// <list type="bullet">
/// <item>Each account has a reserve that it can use whatever the others hold. A request therefore never waits for another account, and
/// requests cannot deadlock.</item>
/// <item>While the rest of an account is within its reserve, one request may grow to the account's own limit. The largest request that a
/// node accepts therefore does not depend on the shared limit.</item>
/// <item>New large requests wait once half of the shared limit is in use. The other half lets the admitted ones finish.</item>
/// </list>
/// <para>There is no counter for the total, because all threads would contend for it. Only an account that is beyond its reserve computes
/// the sum.</para>
/// </remarks>
/// <param name="limit">The bytes that the shared accounts may use together.</param>
internal sealed class MemoryAccountant(long limit)
{
    private ImmutableArray<MemoryAccount> _accounts = [];

    public long Limit => limit;

    /// <summary>The limit for the expected responses to one consumer's reads in flight, which cannot be charged yet.</summary>
    public long ReadWindowBytes => limit / 8;

    public ImmutableArray<MemoryAccount> Accounts => _accounts;

    /// <summary>The bytes in all shared accounts.</summary>
    public long Used
    {
        get
        {
            var used = 0L;
            foreach (var account in _accounts)
            {
                if (account.IsShared) used += account.Used;
            }

            return used;
        }
    }

    /// <summary>Creates an accountant under which only the accounts' own limits apply.</summary>
    public static MemoryAccountant Unlimited() => new(long.MaxValue);

    /// <summary>The <see cref="ReadWindowBytes"/> of a consumer that has a limit of its own.</summary>
    public long ReadWindowBytesOf(long ownLimit, bool isShared) => isShared ? Math.Min(ownLimit / 4, ReadWindowBytes) : ownLimit / 4;

    /// <summary>Returns the account with a name, and creates it on the first call. All event loops therefore get the same one.</summary>
    /// <param name="name">The consumer, as it appears in metrics.</param>
    /// <param name="ownLimit">The most that the account may use.</param>
    /// <param name="isShared">False if the operator has set that limit, which then applies instead of the shared one.</param>
    /// <param name="minimumReserve">Raises the reserve, which is a sixteenth of the shared limit.</param>
    public MemoryAccount Open(string name, long ownLimit, bool isShared = true, long minimumReserve = 0)
    {
        var created = new MemoryAccount(this, name, ownLimit, Math.Max(limit / 16, minimumReserve), isShared);
        ImmutableInterlocked.Update(ref _accounts, accounts => accounts.Any(HasName) ? accounts : accounts.Add(created));
        return _accounts.Single(HasName);

        bool HasName(MemoryAccount account) => account.Name == name;
    }
}
