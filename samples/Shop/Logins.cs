using AkkaKv;

namespace Shop;

/// <summary>A user's login on one device.</summary>
internal sealed record Login(string User);

/// <summary>Stores one key for each login. An index finds all logins of a user. A real shop would also check a password.</summary>
internal sealed class Logins(IAkkaKvClient kv)
{
    public const string Index = "logins-by-user";
    public const string Prefix = "login/";
    public const string Path = "$.User";

    private static readonly AkkaKvWriteOptions Expiring = new() { TimeToLive = TimeSpan.FromDays(30) };

    public async Task SignInAsync(ISession session, string user, CancellationToken stop)
    {
        var key = $"{Prefix}{Guid.NewGuid():N}";
        await kv.PutAsync(key, new Login(user), Expiring, stop);
        session.SetString("login", key);
    }

    /// <summary>Returns null if the visitor is not signed in.</summary>
    public async Task<string?> UserOfAsync(ISession session, CancellationToken stop) =>
        session.GetString("login") is { } key ? (await kv.GetValueAsync<Login>(key, stop))?.User : null;

    public async Task SignOutEverywhereAsync(string user, CancellationToken stop)
    {
        await foreach (var login in kv.QueryAsync<Login>(Index, user, stop)) await kv.DeleteAsync(login.Key, stop);
    }
}
