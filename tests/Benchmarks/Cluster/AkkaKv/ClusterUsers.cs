using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;

namespace AkkaKv.Benchmarks;

/// <summary>An admin and an ordinary user, who share a random password.</summary>
internal sealed class ClusterUsers
{
    /// <summary>The user of the load generator. It has one grant per digit, because the benchmark's keys all start with a digit.</summary>
    public const string Client = "bench";

    public const string Admin = "root";

    public string Password { get; } = RandomNumberGenerator.GetHexString(32);

    public AuthenticationHeaderValue AdminLogin => LoginOf(Admin, Password);

    /// <summary>Creates the users and enforces access control.</summary>
    public async Task EnforceAsync(NodeSlot node, CancellationToken stop)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = node.HttpAddress };
        await PostAsync($"users:init?name={Admin}", JsonContent.Create(new { password = Password }));
        http.DefaultRequestHeaders.Authorization = AdminLogin;
        await PostAsync($"users:add?name={Client}", JsonContent.Create(new { password = Password }));
        foreach (var digit in "0123456789")
            await PostAsync($"users:grant?name={Client}&right=write&prefix={digit}");
        await PostAsync($"users:grant?name={Client}&right=write&prefix=redis/");

        async Task PostAsync(string route, HttpContent? body = null)
        {
            using var response = await http.PostAsync(new Uri($"/cluster/{route}", UriKind.Relative), body, stop);
            var text = await response.Content.ReadAsStringAsync(stop);
            if (!response.IsSuccessStatusCode)
                throw new HttpRequestException($"{route} returned {(int)response.StatusCode}: {text}");
        }
    }

    public static AuthenticationHeaderValue LoginOf(string user, string password) =>
        new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}")));
}
