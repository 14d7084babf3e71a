using System.Globalization;
using Spectre.Console;

namespace AkkaKv.Cli;

/// <summary>A table with one row per node. If any row names a data center, a column for it follows the first one.</summary>
internal sealed class NodeTable(params TableColumn[] columns)
{
    private readonly List<(string? DataCenter, string[] Cells)> _rows = [];

    public static TableColumn Number(string header) => new TableColumn(header).RightAligned();

    /// <summary>The share of all keys of which a node has a replica. With three replicas, the shares add up to 300 %.</summary>
    public static string Ownership(int? owned, int? partitions) => owned is null || partitions is not > 0
        ? "-"
        : ((double)owned / partitions.Value).ToString("0.0 %", CultureInfo.InvariantCulture);

    /// <param name="dataCenter">The node's data center; null if the cluster has only one.</param>
    /// <param name="cells">The markup for each column.</param>
    public void Add(string? dataCenter, params string[] cells) => _rows.Add((dataCenter, cells));

    public Table ToTable()
    {
        var hasDataCenters = _rows.Exists(row => row.DataCenter is not null);
        var table = new Table().Border(TableBorder.Rounded).AddColumn(columns[0]);
        if (hasDataCenters) table.AddColumn("DC");
        table.AddColumns(columns[1..]);
        foreach (var (dataCenter, cells) in _rows)
            table.AddRow(hasDataCenters ? [cells[0], Markup.Escape(dataCenter ?? "-"), .. cells[1..]] : cells);
        return table;
    }
}
