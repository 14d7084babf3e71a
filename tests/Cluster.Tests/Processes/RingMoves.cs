using System.Text.Json;

namespace AkkaKv.Cluster.Tests;

/// <summary>Queries the progress of partition moves.</summary>
internal static class RingMoves
{
    /// <summary>True if no moves are in progress and each node holds exactly the data that it owns.</summary>
    /// <param name="http">A client with admin access.</param>
    /// <param name="nodes">The nodes' HTTP addresses.</param>
    public static async Task<bool> AreDoneAsync(HttpClient http, IEnumerable<Uri> nodes)
    {
        foreach (var node in nodes)
        {
            if (await OfAsync(http, node) is not { } moves || moves.Pending + moves.Moved > 0 || !moves.HoldsOnlyItsOwn) return false;
        }

        return true;
    }

    /// <summary>A node's progress, or null if it does not respond.</summary>
    public static async Task<(int Pending, int Moved, long PulledBytes, bool HoldsOnlyItsOwn)?> OfAsync(HttpClient http, Uri node)
    {
        using var answer = await http.GetAsync(new Uri(node, "/cluster/moves"));
        if (!answer.IsSuccessStatusCode) return null;
        using var moves = JsonDocument.Parse(await answer.Content.ReadAsStringAsync());
        var shown = moves.RootElement;
        return (shown.GetProperty("pending").GetInt32(), shown.GetProperty("moved").GetInt32(), shown.GetProperty("pulledBytes").GetInt64(),
            shown.GetProperty("holdsOnlyItsOwn").GetBoolean());
    }
}
