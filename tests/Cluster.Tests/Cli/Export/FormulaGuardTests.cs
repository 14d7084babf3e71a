using System.Text;
using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class FormulaGuardTests
{
    private const string Guard = "'\u2060";

    [Theory]
    [InlineData("x;=2*3", ',', $"x;{Guard}=2*3")]
    [InlineData("x\t@SUM(A1);-2+3", ',', $"x\t{Guard}@SUM(A1);{Guard}-2+3")]
    [InlineData("x;\"=2*3\"", ',', $"x;{Guard}\"=2*3\"")]
    [InlineData("x\n=2*3\n+SUM(A1)", ',', $"x\n{Guard}=2*3\n{Guard}+SUM(A1)")]
    [InlineData("x,=2*3", ';', $"x,{Guard}=2*3")]
    [InlineData("x,=2*3", ',', "x,=2*3")]
    [InlineData("x;=2*3", ';', "x;=2*3")]
    [InlineData("1;-2;+3.5", ',', "1;-2;+3.5")]
    [InlineData("a=1; b=2", ',', "a=1; b=2")]
    [InlineData("list:\n- one\n- two", ',', "list:\n- one\n- two")]
    [InlineData("[1,-2]", ';', "[1,-2]")]
    public void Formula_inside_a_field_should_be_guarded(string text, char separator, string expected) =>
        Assert.Equal(expected, Encoding.UTF8.GetString(FormulaGuard.Add(Encoding.UTF8.GetBytes(text), separator)));

    [Theory]
    [InlineData("x;=2*3", "x;=2*3")]
    [InlineData("x;'=2*3", "x;'=2*3")]
    [InlineData("'=2;'=3", "=2;'=3")]
    public void Field_from_an_earlier_release_should_keep_its_meaning(string field, string expected) =>
        Assert.Equal(expected, Encoding.UTF8.GetString(FormulaGuard.Remove(Encoding.UTF8.GetBytes(field))));

    [Fact]
    public void Guards_should_cover_every_cell_and_be_removed_exactly() => Seeded.Run(3000, seed =>
    {
        string[] parts = [";", "\t", ",", "\n", "=", "-", "@", "'", "\"", "1", "(", Guard, "\u2060"];
        var text = Encoding.UTF8.GetBytes(string.Concat(new Random(seed).GetItems(parts, 1 + (seed % 8))));

        var guarded = FormulaGuard.Add(text, ',');

        Assert.DoesNotMatch("(^|[;\t])[=@]|\n=", Encoding.UTF8.GetString(guarded));
        Assert.Equal(text, FormulaGuard.Remove(guarded));
    });
}
